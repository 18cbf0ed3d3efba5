// The one Kubernetes node that runs pods: containerd, the kubelet, kube-proxy and CoreDNS.

export const NODE = 'node-1';
export const NODE_ADDRESS = '10.0.0.1';
/** Pods reach their node and its DNS server here. */
export const GATEWAY = '10.244.0.1';
export const PAUSE_IMAGE = 'localhost/pause:latest';
/** The next pod gets the first free address after the one in this file. */
export const LAST_ADDRESS_FILE = '/var/lib/cni/networks/pods/last_reserved_ip.0';

/** The node, and a machine beside it in the namespace `guest`. Packets for an address without a pod vanish. */
export const NETWORK = `
  hostname ${NODE}
  ip link set lo up
  ip address add ${GATEWAY} dev lo
  ip route add blackhole 10.244.0.0/16
  echo 1 > /proc/sys/net/ipv4/ip_forward
  ip netns add guest
  ip link add guests up type veth peer name eth0 netns guest
  ip address add ${NODE_ADDRESS}/24 dev guests
  ip -n guest address add 10.0.0.11/24 dev eth0
  ip -n guest link set eth0 up
  ip -n guest route add default via ${NODE_ADDRESS}`;

const POD_NETWORK = {
  cniVersion: '1.0.0',
  name: 'pods',
  plugins: [
    { type: 'ptp', ipam: { type: 'host-local', subnet: '10.244.0.0/24', routes: [{ dst: '0.0.0.0/0' }] } },
  ],
};

/** The node's control group has no controllers, so limits of memory and CPU have no effect. */
const CONTAINERD = `
  version = 2
  disabled_plugins = ["io.containerd.internal.v1.opt"]
  [plugins."io.containerd.grpc.v1.cri"]
  sandbox_image = "${PAUSE_IMAGE}"
  disable_cgroup = true
  disable_apparmor = true
  restrict_oom_score_adj = true
  cni = { bin_dir = "runtime/usr/lib/cni", conf_dir = "cni" }`;

const KUBELET = {
  apiVersion: 'kubelet.config.k8s.io/v1beta1',
  kind: 'KubeletConfiguration',
  authentication: { anonymous: { enabled: true }, webhook: { enabled: false } },
  authorization: { mode: 'AlwaysAllow' },
  cgroupsPerQOS: false,
  enforceNodeAllocatable: [],
  oomScoreAdj: 0,
  failSwapOn: false,
  makeIPTablesUtilChains: false,
  volumePluginDir: '/var/lib/kubelet/volume-plugins',
  // The machine's disk may be nearly full, and no image could be pulled again.
  evictionHard: { 'nodefs.available': '0%' },
  imageGCHighThresholdPercent: 100,
  clusterDNS: [GATEWAY],
  clusterDomain: 'cluster.local',
  resolvConf: '',
};

/** It caches for as long as that of kubeadm. */
const COREFILE = `
  cluster.local {
    bind ${GATEWAY}
    kubernetes {
      kubeconfig kubeconfig test
      ttl 30
    }
    cache 30
  }`;

/** Needs the API server, Debian's unpacked packages in `runtime`, and the archives of all images in `images`. */
export const START_NODE = `
  mkdir cni
  echo '${JSON.stringify(POD_NETWORK)}' > cni/pods.conflist
  echo '${CONTAINERD}' > containerd.toml
  containerd --config containerd.toml &> logs/containerd &
  until ctr version; do sleep 1; done
  for archive in images/*.tar; do ctr --namespace k8s.io images import $archive; done
  echo '${JSON.stringify(KUBELET)}' > kubelet.json
  kubelet --config kubelet.json --kubeconfig $KUBECONFIG --node-ip ${NODE_ADDRESS} &> logs/kubelet &
  # The controller that would remove this taint does not run: it would also evict the pods of machines without a kubelet.
  until kubectl wait node/${NODE} --for condition=Ready; do sleep 1; done
  kubectl taint node ${NODE} node.kubernetes.io/not-ready-
  # Otherwise it would change the limit of connections for the whole machine.
  kube-proxy --kubeconfig $KUBECONFIG --proxy-mode nftables --conntrack-max-per-core 0 --oom-score-adj 0 &> logs/kube-proxy &
  echo '${COREFILE}' > Corefile
  coredns &> logs/coredns &`;

/** Shell functions for what only the node's administrator can see or do. Each takes the name of a pod. */
export const NODE_FUNCTIONS = `
  address_of() { kubectl get pod $1 -o jsonpath='{.status.podIP}'; }
  # The id of its metad process. The first process of the container is tini.
  process_of() {
    local id=$(kubectl get pod $1 -o jsonpath='{.status.containerStatuses[0].containerID}')
    pgrep --parent $(cat /run/containerd/io.containerd.runtime.v2.task/k8s.io/\${id#*//}/init.pid)
  }
  # As if its machine had died: it says no goodbye, and doesn't stop when it is told to.
  switch_off() {
    ip link set $(ip route get $(address_of $1) | grep -oP 'dev \\K\\S+') down
    kill -STOP $(process_of $1)
  }`;
