# values.schema.json says which values are valid, and Helm refuses all others.
# docs/containers.md explains how to change the values of a running cluster.
# Pass --reuse-values to helm upgrade, or --set resets your other values to these defaults.

# The number of nodes. Each node runs in a pod of its own. The pods are called NAME-0,
# NAME-1 and so on. The ledger raft needs at least 2, and 3 to go on after a crash.
# Change it with helm upgrade, and not with kubectl scale: see docs/containers.md.
replicas: 3

image:
  repository: parking
  tag: "" # if it is empty, the chart uses its appVersion
  digest: "" # sha256:...; if it is set, the tag is ignored
  pullPolicy: IfNotPresent
imagePullSecrets: []

# The names of all objects begin with fullnameOverride. If it is empty, they begin with
# the name of the release. If this does not contain the name of the chart, the chart adds
# its own name, or nameOverride. The result has at most 28 characters of a-z, 0-9 and -,
# because each pod adds up to four characters for its number, and a node, which has the
# name of its pod, can have at most 32 characters.
nameOverride: ""
fullnameOverride: ""

# The cookie is the secret key that all nodes share. Either write it into value, or write
# the name of a Secret that contains it into existingSecret. If both are empty, the first
# install creates a random cookie. The chart creates its Secret only once, and no upgrade,
# rollback or uninstall changes it. With helm template and Argo CD, set existingSecret:
# they have no access to the cluster, so they would create another cookie each time.
cookie:
  value: ""
  existingSecret: ""
  key: cookie # the entry of the Secret that has the cookie

# The name of the parking cluster. If it is empty, this is the name of the pods without
# the number. While pods run, an upgrade cannot change this name, nameOverride,
# fullnameOverride, the cookie, ledger, gossip.port or clusterDomain.
cluster: ""
# The number of gates and spaces in a new lot. To change them in a running cluster, type
# `set gates` and `set spaces` at the prompt of a node.
gates: 4
spaces: 100
# What the nodes promise about the lot. With crdt, a node answers at once. With raft, it
# answers only when a majority of the nodes agrees.
ledger: crdt
# The number of other nodes that must have a change before a node answers ok. With the
# ledger raft this must be 0, because there a majority always has the change.
ack: 0
# How a node sends its changes: by gossip, or by fanout directly to each other node.
push: gossip
# The kind of network between the nodes: lan or laptop. It decides how long a node may be
# silent before the others list it as failed, and how large packets are.
profile: lan
# If true, the nodes refuse kill-node and all other commands that inject faults.
noFaults: false

# A volume for each pod, in which its node keeps the lot (--data). Without it, the lot is lost
# when all pods end, and with the ledger raft already when a majority crashes at once. A plain
# upgrade cannot change these values: see docs/containers.md.
persistence:
  enabled: false
  size: 1Gi
  storageClass: "" # if it is empty, Kubernetes uses its default class

# If true, each node serves the live page at 127.0.0.1:4000 in its pod. Other pods cannot
# reach this address. docs/containers.md explains how to open the page with kubectl.
livePage: false

log:
  level: info # debug, info, warn, error
  format: json # or text

gossip:
  port: 7946 # TCP and UDP

metrics:
  port: 9102 # /metrics, /livez and /readyz
  pprof: false # if true, the port also serves /debug/pprof/
  serviceMonitor:
    enabled: false # if true, the chart creates a ServiceMonitor for the Prometheus operator
    interval: 30s
    labels: {}

# The Service for the metrics port, which includes only pods that are ready. The nodes find
# each other by another Service, which always uses the primary IP family of the Kubernetes
# cluster, because the nodes listen on their address of this family.
service:
  annotations: {}
  ipFamilyPolicy: "" # SingleStack, PreferDualStack, RequireDualStack
  ipFamilies: []
clusterDomain: cluster.local # the domain in the DNS names of Services

# The policy blocks all traffic to and from the pods, except between nodes, to DNS servers, and
# from metricsFrom.
networkPolicy:
  enabled: true
  # Who may connect to the metrics port, as a list of NetworkPolicyPeers. By default, all
  # pods of this namespace may do so. If Prometheus runs in another namespace, add:
  #   - namespaceSelector:
  #       matchLabels: {kubernetes.io/metadata.name: monitoring}
  # The probes of Kubernetes need no rule, because they come from the machine of the pod.
  metricsFrom:
    - podSelector: {}
  # The DNS servers that the nodes may ask, as a list of NetworkPolicyPeers. If the list is
  # empty, they may ask any server. The ports are 53 and 5353, which OpenShift uses.
  dnsTo: []
  # More connections that the nodes may open, as a list of NetworkPolicyEgressRules.
  extraEgress: []

# There is no limit for processor time: if Kubernetes slowed a node down, it would answer too
# late, and the other nodes would list it as failed. The chart sets GOMEMLIMIT to 90 % of
# the memory limit, so that Go frees memory before the pod reaches the limit.
resources:
  requests:
    cpu: 100m
    memory: 64Mi
  limits:
    memory: 256Mi

# The IDs of the user that runs the program, and of the group that may read the cookie and
# write to the volume. With null, the platform chooses them. OpenShift requires that.
runAsUser: 65532
fsGroup: 65532

# How many pods Kubernetes may evict at the same time, for example when you drain a machine.
# Without volumes, the chart lowers it so that one pod stays: an only pod then blocks a drain.
# The budget does not limit upgrades.
podDisruptionBudget:
  enabled: true
  maxUnavailable: 1

# By default, Kubernetes distributes the pods evenly over machines and zones if it can. With
# DoNotSchedule it must, but pods still share a machine if there are too few machines, unless
# minDomains is the number of replicas. If a constraint has no labelSelector, it applies to
# the nodes of this release.
#
# On machines without a zone label, a zone constraint disables the hostname constraint too.
# So as long as this list is unchanged, the chart replaces the zone constraint with a
# preferred podAntiAffinity, which it adds to affinity. If you change the list or set
# affinity.podAntiAffinity (even to {}), both values are used as written; in that case,
# leave out the zone constraint unless your machines have zones. On the command line, use
# --set-json 'affinity.podAntiAffinity={}', because --set reads {} as a list.
topologySpreadConstraints:
  - maxSkew: 1
    topologyKey: kubernetes.io/hostname
    whenUnsatisfiable: ScheduleAnyway
  - maxSkew: 1
    topologyKey: topology.kubernetes.io/zone
    whenUnsatisfiable: ScheduleAnyway
affinity: {}
nodeSelector: {}
tolerations: []
priorityClassName: ""

serviceAccount:
  create: true
  name: ""
  annotations: {}

# More environment variables of the nodes, as in the specification of a container. The
# chart refuses a PARKING_ variable if one of the values above controls the same setting.
extraEnv: []
podAnnotations: {}
podLabels: {}
terminationGracePeriodSeconds: 30 # the time that a node has to leave before Kubernetes kills it
