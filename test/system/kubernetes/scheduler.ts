/** No controller binds claims here. */
const WITHOUT_VOLUMES = ['VolumeBinding', 'VolumeRestrictions', 'VolumeZone', 'NodeVolumeLimits'];

const CONFIG = {
  apiVersion: 'kubescheduler.config.k8s.io/v1',
  kind: 'KubeSchedulerConfiguration',
  clientConnection: { kubeconfig: 'kubeconfig' },
  leaderElection: { leaderElect: false },
  profiles: [{ plugins: { multiPoint: { disabled: WITHOUT_VOLUMES.map((name) => ({ name })) } } }],
};

/** A script that starts the real scheduler. It would also place the pods of the kubelet's stand-in, so stop it before those exist. */
export const START_SCHEDULER = `
  echo '${JSON.stringify(CONFIG)}' > scheduler.json
  kube-scheduler --config scheduler.json --secure-port 0 &> logs/kube-scheduler &
  echo $! > scheduler.pid`;

export const STOP_SCHEDULER = 'kill $(cat scheduler.pid)';

/** A script that adds a Kubernetes node with room for pods, which never run. */
export function addMachine(name: string): string {
  const node = {
    apiVersion: 'v1',
    kind: 'Node',
    metadata: { name, labels: { 'kubernetes.io/hostname': name } },
    status: { allocatable: { cpu: '8', memory: '16Gi', pods: '10' } },
  };
  return `
    echo '${JSON.stringify(node)}' | kubectl create -f -
    kubectl taint node ${name} node.kubernetes.io/not-ready-`;
}
