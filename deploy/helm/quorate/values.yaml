# One release is one validator. There is no number of replicas: a second process with the same keys would convict it.

image:
  repository: quorate
  # Without it: the chart's appVersion. To pin a digest: 0.2.0@sha256:...
  tag: ""
  pullPolicy: IfNotPresent
  # Names of the Secrets that open the registry.
  pullSecrets: []

# Runs a shell instead of the validator, to make its keys and validator.toml on the volume.
setup: false

# The Secret whose key `quorate-passphrase` opens the key stores:
#   kubectl create secret generic ada --from-file=quorate-passphrase=passphrase
passphraseSecret: ""

# What one start needs more: [--lost-disk], or [--only-one, "812"], each word apart. Take it out again once the validator has started.
# A pod that is not Ready gets no new values until it is deleted: kubectl delete pod ada-0
options: []

storage:
  # Certificates are never pruned: 0.4 GB a day at ten heights a second, 4 GB at a hundred, as a loaded devnet makes.
  size: 100Gi
  # Without it: the cluster's default class. Its driver must know ReadWriteOncePod.
  className: ""

# How validators outside this cluster reach this one.
peers:
  # ClusterIP (nobody outside), LoadBalancer or NodePort
  type: LoadBalancer
  # With NodePort, the port to enrol with. Without it the cluster takes one, and another if the chart is installed again.
  nodePort: 0
  annotations: {}

resources:
  requests:
    cpu: "1"
    memory: 1Gi
  limits:
    memory: 8Gi

# A PriorityClass of yours, so that no other pod takes the validator's place on its node.
priorityClassName: ""
# Such as cluster-autoscaler.kubernetes.io/safe-to-evict: "false". They may replace the chart's own, which are for Prometheus.
podAnnotations: {}
nodeSelector: {}
tolerations: []
affinity: {}
