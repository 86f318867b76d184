# The number of nodes. It may grow at any time. Before it shrinks, run `quord leave` for the last pod.
replicaCount: 3
# The number of pods that create the cluster together; the others join it. Never change it: new pods could
# create a second cluster.
initialNodes: 3

image:
  repository: quord
  # The default is the version of the chart. An older image may lack flags that the chart uses: go back with `helm rollback`.
  tag: ""
  pullPolicy: IfNotPresent
imagePullSecrets: []

# The name of a Secret with the keys `password` and `token` (quord1- and 32 hexadecimal digits). Without one the chart makes
# both at random, and keeps them. Tools that only render the chart, such as Argo CD, need this: they would make new ones.
existingSecret: ""

# Settings of `quord serve` by the names of their flags, such as `max-clients: 20000`.
settings: {}

# Names of Secrets for client certificates.
tls:
  # Its ca.crt has the authorities of the clients. The nodes then require a certificate, except from the probes and within their pod.
  clientCASecret: ""
  # Its tls.crt and tls.key are the client certificate of the archive and the standby. The nodes' pods have them too, in /tls/client.
  clientSecret: ""
  # Its ca.crt is the output of `quord ca`. The archive and the standby then use TLS, and need a restart when that file changes.
  nodeCASecret: ""

storage:
  # To enlarge the disks, raise it. `helm upgrade` then names two commands that have to come first.
  size: 10Gi
  className: ""

# A node takes a quarter of the limit for its caches.
resources:
  requests: {cpu: 500m, memory: 2Gi}
  limits: {memory: 2Gi}

# `required` gives each node a machine of its own. `preferred` also fits a Kubernetes with fewer machines.
antiAffinity: required
# A pod that is to stop waits until the cluster can do without it: up to neededWaitSeconds while other pods go on serving, and
# up to stopWaitSeconds if none does, or if its own node does not answer. After `helm uninstall` it does not wait.
neededWaitSeconds: 86400
stopWaitSeconds: 300

# A pod with `quord backup --follow`. It needs `quord set history 1h`.
archive:
  # s3://BUCKET/PREFIX. Without it there is no such pod.
  destination: ""
  # The name of a Secret with AWS_ENDPOINT_URL, AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY.
  secret: ""
  # The number of daily backups that are kept.
  keep: 7
  # Further flags, such as --to=age1... for encryption.
  flags: []
  resources:
    requests: {cpu: 100m, memory: 256Mi}

# A pod with `quord standby follow`, which makes this cluster a standby. After the promotion it only fails: remove the source then.
standby:
  # s3://BUCKET/PREFIX with the archive of another cluster. Without it there is no such pod.
  source: ""
  # The name of a Secret, as for archive.
  secret: ""
  # Further flags, such as --users and --keyspaces.
  flags: []
  # The pod also needs ephemeral storage for all keys.
  resources:
    requests: {cpu: 100m, memory: 256Mi}

clusterDomain: cluster.local
nodeSelector: {}
tolerations: []
podAnnotations: {}
priorityClassName: ""
# For the nodes' own certificates, and for variables from other Secrets.
extraEnv: []
extraVolumes: []
extraVolumeMounts: []
