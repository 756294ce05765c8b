apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ include "quorate.name" . }}
  labels: {{- include "quorate.labels" . | nindent 4 }}
spec:
  serviceName: {{ .Release.Name }}-peers
  replicas: 1
  selector:
    matchLabels: {{- include "quorate.selector" . | nindent 6 }}
  template:
    metadata:
      labels: {{- include "quorate.labels" . | nindent 8 }}
      {{- $own := dict "prometheus.io/scrape" "true" "prometheus.io/port" "7103" }}
      annotations: {{- mergeOverwrite $own (.Values.podAnnotations | default dict) | toYaml | nindent 8 }}
    spec:
      automountServiceAccountToken: false
      # Environment variables of other services are of no use here.
      enableServiceLinks: false
      terminationGracePeriodSeconds: 60
      {{- with .Values.image.pullSecrets }}
      imagePullSecrets:
        {{- range . }}
        - name: {{ quote . }}
        {{- end }}
      {{- end }}
      securityContext:
        runAsNonRoot: true
        runAsUser: 65532
        runAsGroup: 65532
        fsGroup: 65532
        # Otherwise each start opens the key stores to the group, and the validator refuses them.
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile:
          type: RuntimeDefault
      containers:
        - name: quorate
          image: "{{ .Values.image.repository }}:{{ .Values.image.tag | default .Chart.AppVersion }}"
          imagePullPolicy: {{ .Values.image.pullPolicy }}
          {{- if .Values.setup }}
          command: [sh, -c, "trap exit TERM; sleep 2147483647 & wait"]
          {{- else }}
          # A StatefulSet starts whoever ends, also one that has left the committee: it stands by.
          {{- $args := list "run" "--config" "validator.toml" "--stand-by" }}
          {{- /* `--set options={}` gives one that is empty. */}}
          {{- range without (.Values.options | default list) "" "--stand-by" }}
          {{- /* Numbers of a values file are floats, which toString writes as 1.234567e+06. The schema takes only whole ones. */}}
          {{- $args = append $args (ternary (printf "%.0f" .) (toString .) (kindIs "float64" .)) }}
          {{- end }}
          args: {{- toJson $args | nindent 12 }}
          readinessProbe:
            grpc:
              port: 7100
          {{- end }}
          env:
            # Where the program looks for `quorate-passphrase`.
            - name: CREDENTIALS_DIRECTORY
              value: /run/credentials
            - name: QUORATE_ADMIN
              value: unix:/var/lib/quorate/admin.sock
          ports:
            - name: clients
              containerPort: 7100
            - name: peers
              containerPort: 7102
            - name: metrics
              containerPort: 7103
          resources: {{- toYaml .Values.resources | nindent 12 }}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities:
              drop: [ALL]
          volumeMounts:
            - name: validator
              mountPath: /var/lib/quorate
            - name: passphrase
              mountPath: /run/credentials
              readOnly: true
            - name: tmp
              mountPath: /tmp
      volumes:
        - name: passphrase
          secret:
            secretName: {{ required "passphraseSecret: name the Secret with the key `quorate-passphrase`" .Values.passphraseSecret | quote }}
            items:
              - key: quorate-passphrase
                path: quorate-passphrase
        - name: tmp
          emptyDir: {}
      {{- with .Values.priorityClassName }}
      priorityClassName: {{ quote . }}
      {{- end }}
      {{- with .Values.nodeSelector }}
      nodeSelector: {{- toYaml . | nindent 8 }}
      {{- end }}
      {{- with .Values.tolerations }}
      tolerations: {{- toYaml . | nindent 8 }}
      {{- end }}
      {{- with .Values.affinity }}
      affinity: {{- toYaml . | nindent 8 }}
      {{- end }}
  volumeClaimTemplates:
    # Keys are made here and stay here: a Secret would leave copies of the sealing key, which must be destroyed one day.
    - metadata:
        name: validator
      spec:
        # No second pod, not even on the same node.
        accessModes: [ReadWriteOncePod]
        {{- with .Values.storage.className }}
        storageClassName: {{ quote . }}
        {{- end }}
        resources:
          requests:
            storage: {{ quote .Values.storage.size }}
