# The image that you built from release/container/Containerfile, with its tag or digest. Required.
image: ""
# Names of Secrets for its registry.
imagePullSecrets: []

# Further settings of all nodes, such as `xff: true` or `trusted_proxies: 10.0.0.2,10.0.0.3`. See docs/configuration.md.
settings: {}
# The name of a Secret whose files all nodes get in /etc/metad/extra, for settings such as `neutron_secret_file`.
extraSecret: ""
# true: pods name no user and no group, because the platform assigns them, as OpenShift does. Choose before the installation.
platformAssignsIds: false

# The Service for the metadata port.
guests:
  # NodePort and LoadBalancer get `externalTrafficPolicy: Local`, which keeps the guests' addresses.
  type: ClusterIP
  port: 80
  annotations: {}
  # The port on each Kubernetes node, for NodePort and LoadBalancer. Without it, Kubernetes chooses one.
  nodePort: null
  # For LoadBalancer: the only subnets that may connect, such as 10.0.0.0/16.
  loadBalancerSourceRanges: []
  # How long a pod stays ready and serves after its deletion, so that a load balancer can notice. Then it drains for 5 seconds more.
  # Without it: 30 for LoadBalancer, otherwise 0.
  preStopSeconds: null

voters:
  # A change adds or removes no member: see docs/operations/kubernetes.md.
  count: 3
  # A machine runs at most count / minMachines voters, rounded up. Without it, each has its own. Set 1 for a trial on one machine.
  minMachines: null
  # The name of a Secret with ca.crt, cluster-token, manage-token, and node-N.crt and node-N.key for each voter.
  secret: metad-voters
  # Kubernetes can't change these two after the installation. An empty class is the default one.
  storage: 10Gi
  storageClass: ""
  # The data directory on the volume. Only a restore needs another one, followed by metadctl confirm-restore.
  directory: metad
  # Whether the pods only mount their volumes, without starting metad. This is for a recovery.
  paused: false
  # How long the cluster's DNS may answer with the old address of a pod. A restarted voter is not ready before that.
  dnsCacheSeconds: 30
  # Enough memory for 10,000 hosts. See docs/operations/sizing.md.
  resources:
    requests: { cpu: 250m, memory: 768Mi }
    limits: { memory: 768Mi }
  nodeSelector: {}
  tolerations: []
  affinity: {}
  priorityClassName: ""
  podAnnotations: {}
  # Each key replaces that of the chart, which runs as user and group 65532, and meets the standard `restricted`.
  podSecurityContext: {}
  securityContext: {}

# Their number is not a value. It starts at 1, and belongs to `kubectl scale` or an autoscaler.
learners:
  # The name of a Secret with the key `invitation`. Without it there are no learners.
  secret: ""
  # true: a stale learner stays in the Service and serves all guests, so that they boot without a quorum. Set it only if
  # you never reuse addresses, because the new owner of an address could get the previous owner's data.
  serveStale: false
  resources:
    requests: { cpu: 250m, memory: 768Mi }
    limits: { memory: 768Mi }
  nodeSelector: {}
  tolerations: []
  affinity: {}
  priorityClassName: ""
  podAnnotations: {}
  podSecurityContext: {}
  securityContext: {}

# A CronJob for encrypted backups in a bucket. See docs/operations/kubernetes.md.
backups:
  # s3://BUCKET/PREFIX. Without it there is no CronJob.
  target: ""
  # Public keys from age-keygen. At least one is required.
  recipients: []
  # The name of a Secret with ca.crt, the `token` of a backup credential, and a key for each AWS variable.
  secret: metad-backups
  # One backup is made in each period of this length.
  every: 1d
  # How many periods' backups are kept, or `all`.
  keep: all
  # When the job looks whether a backup is due. It must run at least once in each period.
  schedule: "17 * * * *"
  resources:
    requests: { cpu: 100m, memory: 256Mi }
    limits: { memory: 512Mi }
  nodeSelector: {}
  tolerations: []
  affinity: {}
  priorityClassName: ""
  podAnnotations: {}
  podSecurityContext: {}
  securityContext: {}
