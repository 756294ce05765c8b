apiVersion: v1
kind: Service
metadata:
  name: {{ include "quorate.name" . }}
  labels: {{- include "quorate.labels" . | nindent 4 }}
spec:
  selector: {{- include "quorate.selector" . | nindent 4 }}
  ports:
    - name: clients
      port: 7100
      targetPort: clients
      appProtocol: kubernetes.io/h2c
---
apiVersion: v1
kind: Service
metadata:
  name: {{ .Release.Name }}-peers
  labels: {{- include "quorate.labels" . | nindent 4 }}
  {{- with .Values.peers.annotations }}
  annotations: {{- toYaml . | nindent 4 }}
  {{- end }}
spec:
  type: {{ .Values.peers.type }}
  # Validators become ready through each other.
  publishNotReadyAddresses: true
  selector: {{- include "quorate.selector" . | nindent 4 }}
  ports:
    - name: peers
      port: 7102
      targetPort: peers
      {{- with .Values.peers.nodePort }}
      nodePort: {{ int . }}
      {{- end }}
