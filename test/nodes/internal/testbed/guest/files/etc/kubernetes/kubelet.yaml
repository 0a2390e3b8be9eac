# The heartbeat and status timers keep their defaults, because the lab publishes failover times.
apiVersion: kubelet.config.k8s.io/v1beta1
kind: KubeletConfiguration
cgroupDriver: systemd
containerRuntimeEndpoint: unix:///run/containerd/containerd.sock
# Only the lab can reach the kubelet, and reads the pods' logs from it.
authentication: {anonymous: {enabled: true}, webhook: {enabled: false}}
authorization: {mode: AlwaysAllow}
# The lab has neither a DNS server nor iptables.
clusterDNS: [203.0.113.10]
makeIPTablesUtilChains: false
# Statistics and evictions cost too much under emulation.
evictionHard: {memory.available: 0%}
localStorageCapacityIsolation: false
volumeStatsAggPeriod: -1s
runtimeRequestTimeout: 10m
