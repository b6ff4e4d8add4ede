# The guide is common/docs/kubernetes.md. The broker's settings are not here: use `barnabas cluster init --config`.

# Required. `barnabas cluster init --kubernetes --out DIR` writes this section to DIR/values.yaml.
cluster: {}

# Required. An image of conf/container/Containerfile, with its tag.
image: ""
imagePullSecrets: []

# The volume of each pod. Kubernetes refuses a later change of these values; resize the claims instead.
storage:
  size: 100Gi
  className: ""

# The broker sizes its buffers from the memory limit, and the page cache uses the rest.
resources:
  requests: {cpu: 500m, memory: 2Gi}
  limits: {memory: 2Gi}

# The pods are spread over the values of this label of the Kubernetes nodes, and each pod's value is its broker.rack.
# With "", the pods are spread over the Kubernetes nodes, have no racks, and need no ClusterRole.
zoneLabel: topology.kubernetes.io/zone
nodeSelector: {}
tolerations: []
priorityClassName: ""

# A new pod has a new address. It is not ready until DNS caches have dropped the old one, and clients have given up
# connecting to it. Each usually takes up to 30 seconds.
readyDelaySeconds: 60
terminationGracePeriodSeconds: 300

# The Service of each pod, in a cluster with `cluster init --external`. The type is LoadBalancer, NodePort or ClusterIP.
external:
  type: LoadBalancer
  annotations: {}
  # Required for load balancers: the networks of the clients, such as [203.0.113.0/24].
  loadBalancerSourceRanges: []

# Who may connect to each port, besides the brokers and the mirror. Each value is a list of peers, as in the `from` of a
# NetworkPolicy, or the word `any`. An empty list admits nobody. The controller's and the brokers' ports admit only the brokers.
networkPolicy:
  enabled: true
  # By default, the pods of all namespaces.
  clients: [{namespaceSelector: {}}]
  # For example [{namespaceSelector: {matchLabels: {kubernetes.io/metadata.name: monitoring}}}]. The probes need no entry.
  metrics: []
  # The port of `cluster init --external`. A Service usually replaces the client's address with that of a Kubernetes node.
  external: any

# Pods that wait before their next start, so that a runbook can work on their volumes; for example [prod-0].
pausedPods: []

# Set the three ids to null if the platform assigns them.
podSecurityContext:
  runAsUser: 1000
  runAsGroup: 1000
  fsGroup: 1000
  fsGroupChangePolicy: OnRootMismatch
  runAsNonRoot: true
  seccompProfile: {type: RuntimeDefault}

# These give the pods further files, or the credentials of an object store.
podAnnotations: {}
podLabels: {}
serviceAccountAnnotations: {}
env: []
volumes: []
volumeMounts: []

# A Deployment that copies topics from another cluster into this one; see common/docs/mirror.md. Its pod shares the values image,
# imagePullSecrets, nodeSelector, tolerations, priorityClassName and podSecurityContext with the brokers.
mirror:
  enabled: false
  # HOST:PORT of the source.
  source: ""
  # A Secret with the client properties of both clusters, as source.properties and destination.properties. The second must set
  # bootstrap.servers. Further keys, such as a keystore, appear in /etc/barnabas.
  secretName: ""
  # Topics and further options of `barnabas mirror run`, such as ["shop.*", --throttle, 20MB].
  args: []
  resources:
    requests: {cpu: 100m, memory: 256Mi}
    limits: {memory: 512Mi}
  # These give the pod a cloud identity, as Amazon MSK's IAM login needs.
  serviceAccountName: ""
  podAnnotations: {}
  podLabels: {}
  env: []
