import { NODE } from './node.ts';

// Scripts that add to the API what a cloud would: machines and volumes.

function create(...items: readonly object[]): string {
  return `\necho '${JSON.stringify({ apiVersion: 'v1', kind: 'List', items })}' | kubectl create -f -`;
}

/** Adds a Kubernetes node with the label `kubelet=none`. It has room for pods, which never run. */
export function addMachine(name: string): string {
  const node = {
    apiVersion: 'v1',
    kind: 'Node',
    metadata: { name, labels: { 'kubernetes.io/hostname': name, kubelet: 'none' } },
    status: { allocatable: { cpu: '8', memory: '16Gi', pods: '10' } },
  };
  return `${create(node)}
    kubectl taint node ${name} node.kubernetes.io/not-ready-`;
}

function volume(name: string, spec: object): object {
  return {
    apiVersion: 'v1',
    kind: 'PersistentVolume',
    metadata: { name },
    spec: { capacity: { storage: '10Gi' }, accessModes: ['ReadWriteOnce'], ...spec },
  };
}

/** Adds volumes of the class `anywhere`, for pods on the machines of `addMachine`. */
export function addUnusedVolumes(count: number): string {
  const spec = { storageClassName: 'anywhere', hostPath: { path: '/none' } };
  return create(...Array.from({ length: count }, (_, n) => volume(`anywhere-${n}`, spec)));
}

const LOCAL_VOLUMES = Array.from({ length: 8 }, (_, i) => `local-${i}`);
const ON_THE_NODE = { key: 'kubernetes.io/hostname', operator: 'In', values: [NODE] };

/** Adds the default storage class, with empty folders of the real node. None is used twice. */
export const ADD_STORAGE = `(cd /var/lib; mkdir ${LOCAL_VOLUMES.join(' ')})${create(
  {
    apiVersion: 'storage.k8s.io/v1',
    kind: 'StorageClass',
    metadata: { name: 'local', annotations: { 'storageclass.kubernetes.io/is-default-class': 'true' } },
    provisioner: 'kubernetes.io/no-provisioner',
    volumeBindingMode: 'WaitForFirstConsumer',
  },
  ...LOCAL_VOLUMES.map((name) =>
    volume(name, {
      storageClassName: 'local',
      local: { path: `/var/lib/${name}` },
      nodeAffinity: { required: { nodeSelectorTerms: [{ matchExpressions: [ON_THE_NODE] }] } },
    }),
  ),
)}`;
