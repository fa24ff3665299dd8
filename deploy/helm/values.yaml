# The guide is docs/operate/kubernetes.md.

# Required. omnikv publishes no image: build deploy/Dockerfile, and push it to your own registry.
image: ''
# The image of the update Job, the archiver and the test, if it is not `image`.
toolsImage: ''
# For example: [{name: my-registry}]
imagePullSecrets: []

# Required. A Secret with the key `token`, from `omnikv token`. Its key `password`, of at least 16
# characters, is the password of the Redis user `default`. Without it, only users can log in.
secret: ''

# The name of the StatefulSet, with which all other names begin. Default: the release's name.
# It has at most 45 characters. Set it if the chart is a dependency of another.
fullnameOverride: ''

# 1, 3 or 5 nodes.
replicas: 3
# Confirms that you have run `omnikv member remove` for the pods that a lower `replicas` stops.
membersRemoved: false

# The requests of a node. The memory is also its limit.
cpu: 500m
# A node derives from this how much data it accepts. With less than 512Mi, the kernel may kill it.
memory: 1Gi
# The volume of a node. Kubernetes cannot change these two in an existing StatefulSet.
storage: 10Gi
storageClass: ''
# Further environment variables of the nodes, for example {NODE_OPTIONS: --max-old-space-size=4096}.
env: {}

tls:
  # Set this to false inside a service mesh that encrypts the Redis connections.
  # The nodes always use TLS among themselves.
  enabled: true
  # A Secret with tls.crt and tls.key for the name RELEASE-redis, as from cert-manager. A renewal
  # needs no restart. Default: a certificate from the cluster's own authority.
  secret: ''

# Admits the clients of a Redis Cluster. They dial the pods by their names, such as
# RELEASE-0.RELEASE.NAMESPACE.svc, which a tls.secret must cover.
clusterMode: false

# machines: each node needs a machine of its own, and different zones are preferred.
# zones: the nodes must also be spread evenly over at least three zones.
# none: the nodes may share a machine, as on a laptop.
spread: machines
# The zone in which the leader should be. Pods know their zone from Kubernetes 1.35 on.
leaderZone: ''

update:
  # How long the update Job waits for a pod before it gives up.
  timeoutSeconds: 900

# Either `url` or `storage` turns the continuous backup on.
archive:
  # s3://BUCKET/PATH
  url: ''
  # A Secret with the bucket's AWS_ variables.
  secret: ''
  # An existing service account with a role for the bucket.
  serviceAccount: ''
  # A Secret with the key `backup.key`, from `omnikv keygen`, which encrypts the archive.
  keySecret: ''
  # The size of a volume for the archive, such as 50Gi, instead of a bucket.
  storage: ''
  storageClass: ''
  # How far back the archive reaches, such as 30d. By default an archive keeps its recorded
  # retention, and a new one has 7 days.
  keep: ''
  # Further flags of `omnikv backup`, for example [--append-only].
  extraArgs: []
  # With Parallel, a corrected value also replaces a pod that cannot start, unless Kubernetes has the
  # feature MaxUnavailableStatefulSet on; delete the pod then. The plain manifests have OrderedReady,
  # which Kubernetes cannot change in an existing StatefulSet.
  podManagementPolicy: Parallel

# A PodMonitor and a PrometheusRule, for the Prometheus Operator.
monitoring:
  enabled: false
  # The labels by which your Prometheus selects those two.
  labels: {}

# These apply to all pods of the release.
pod:
  labels: {}
  annotations: {}
  nodeSelector: {}
  tolerations: []
  priorityClassName: ''
