apiVersion: kubelet.config.k8s.io/v1beta1
kind: KubeletConfiguration
clusterDNS: [10.88.0.1]
clusterDomain: cluster.local
resolvConf: ""
cgroupDriver: cgroupfs
volumePluginDir: /var/lib/kube/plugins
# Only the sandbox reaches it.
authentication:
  anonymous: {enabled: true}
  webhook: {enabled: false}
authorization: {mode: AlwaysAllow}
# Root may lack the right to raise limits.
oomScoreAdj: 0
maxOpenFiles: 4096
# The machine's swap and the fullness of its disk do not matter.
failSwapOn: false
imageGCHighThresholdPercent: 100
evictionHard: {memory.available: 10Mi}
