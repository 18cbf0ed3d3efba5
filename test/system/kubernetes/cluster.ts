import { type ChildProcess, spawn } from 'node:child_process';
import { existsSync, mkdirSync, symlinkSync, writeFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import { waitUntil } from '../../harness/wait-until.ts';
import { install, unpack } from '../debian.ts';
import { buildImage } from '../image.ts';
import { killGroup } from '../machines.ts';
import { ROOT, sh } from '../shell.ts';
import { ISOLATE, NAMESPACES } from './isolation.ts';
import { NETWORK, NODE_ADDRESS, NODE_FUNCTIONS, PAUSE_IMAGE, START_NODE } from './node.ts';
import { ADD_STORAGE } from './objects.ts';

export const PROGRAMS = [
  'helm',
  'kubectl',
  'etcd',
  'coredns',
  'kube-apiserver',
  'kube-controller-manager',
  'kube-proxy',
  'kube-scheduler',
  'kubelet',
];

const TOKEN = 'admin-of-the-test';
const START_LIMIT_MS = 10 * 60_000;

const CONTROLLERS = [
  ...['statefulset', 'deployment', 'replicaset', 'cronjob', 'job', 'endpointslice', 'disruption'],
  ...['horizontalpodautoscaling', 'serviceaccount', 'persistentvolume-binder', 'pvc-protection'],
];

export const CONTROL_PLANE = `
  etcd --data-dir etcd &> logs/etcd &
  openssl genrsa -out accounts.key 2048
  echo ${TOKEN},admin,admin,system:masters > tokens.csv
  kube-apiserver --etcd-servers http://127.0.0.1:2379 --bind-address 127.0.0.1 --advertise-address ${NODE_ADDRESS} \\
    --cert-dir api --token-auth-file tokens.csv --authorization-mode RBAC --service-cluster-ip-range 10.96.0.0/16 \\
    --service-account-issuer test --service-account-key-file accounts.key --service-account-signing-key-file accounts.key \\
    --kubelet-preferred-address-types InternalIP &> logs/kube-apiserver &
  kubectl config set-cluster test --server https://127.0.0.1:6443 --certificate-authority api/apiserver.crt \\
    --tls-server-name ${NODE_ADDRESS}
  kubectl config set-credentials admin --token ${TOKEN}
  kubectl config set-context test --cluster test --user admin
  kubectl config use-context test
  until kubectl get --raw /readyz; do sleep 1; done
  options="--kubeconfig $KUBECONFIG --leader-elect=false --secure-port 0"
  kube-controller-manager $options --controllers ${CONTROLLERS.join()} &> logs/kube-controller-manager &
  kube-scheduler $options &> logs/kube-scheduler &`;

/** Puts the container runtime and the images into a cluster's folder. The image of metad gets each of `names`. */
export async function prepareFolder(folder: string, names: readonly string[]): Promise<void> {
  await install('iproute2', 'nftables', 'runc', 'openssl', 'curl', 'procps', 'age');
  // If they were installed, their services would start.
  symlinkSync(
    await unpack('containerd', 'containernetworking-plugins', 'catatonit'),
    join(folder, 'runtime'),
  );
  mkdirSync(join(folder, 'images'));
  await sh(
    `${await buildImage(join(folder, 'images'))} unshare --mount bash -eo pipefail -c "$1"`,
    `cd ${folder}
    podman tag metad ${names.join(' ')}
    podman save --output images/metad.tar ${names.join(' ')}
    tar -C runtime/usr/bin -c catatonit | podman import --change 'ENTRYPOINT ["/catatonit", "-P"]' - ${PAUSE_IMAGE}
    podman save --output images/pause.tar ${PAUSE_IMAGE}`,
  );
}

/** Kubernetes with one node, in namespaces without a way out. All of its programs are real. */
export class Cluster {
  readonly #folder: string;
  /** Has the cluster's control group below it. With this level between them, that group inherits no controllers. */
  readonly #group: string;
  readonly #process: ChildProcess;

  /** `folder` comes from `prepareFolder`. */
  static async start(folder: string): Promise<Cluster> {
    const group = join((await sh('findmnt -nfo TARGET -t cgroup2')).trim(), basename(folder));
    mkdirSync(join(group, 'cluster'), { recursive: true });
    const cluster = new Cluster(folder, group);
    const hasStarted = () => existsSync(join(folder, 'started'));
    try {
      await waitUntil(() => hasStarted() || cluster.#process.exitCode !== null, 'Kubernetes', START_LIMIT_MS);
      if (!hasStarted()) throw new Error('the start of Kubernetes has failed');
    } catch (cause) {
      await cluster.stop();
      throw new Error(await cluster.logs(), { cause });
    }
    return cluster;
  }

  private constructor(folder: string, group: string) {
    this.#folder = folder;
    this.#group = group;
    const script = `
      ${this.#setUp()}
      mkdir logs && exec &> logs/start
      ${[ISOLATE, NETWORK, CONTROL_PLANE, START_NODE, ADD_STORAGE].join('\n')}
      touch started
      wait`;
    const command = `
      echo $$ > ${group}/cluster/cgroup.procs
      exec setpriv --pdeathsig KILL unshare ${NAMESPACES} bash -e ${folder}/start`;
    writeFileSync(join(folder, 'start'), script);
    this.#process = spawn('bash', ['-ec', command], { stdio: 'ignore' });
  }

  /** Runs a script on the node, in the cluster's folder. Returns its output. */
  run(script: string): Promise<string> {
    const ns = `/proc/${this.#process.pid}/ns`;
    return sh(
      `exec nsenter --net=${ns}/net --mount=${ns}/mnt --pid=${ns}/pid_for_children bash -eo pipefail -c "$1$2" < /dev/null`,
      `${this.#setUp()}${NODE_FUNCTIONS}\n`,
      script,
    );
  }

  /** The ends of the logs of Kubernetes and of all pods. */
  logs(): Promise<string> {
    return sh(
      `cd ${this.#folder}; shopt -s nullglob; { tail -n 10 logs/*; tail -n 25 log/pods/*/*/*.log || true; } < /dev/null | cut -c -400`,
    );
  }

  /** Ends all processes, and with them the namespaces. */
  stop(): Promise<void> {
    return killGroup(this.#group);
  }

  #setUp(): string {
    return `
      cd ${this.#folder}
      export HOME=$PWD KUBECONFIG=$PWD/kubeconfig no_proxy='*' NO_PROXY='*'
      export PATH=${ROOT}/node_modules/.bin:$PWD/runtime/usr/bin:$PATH`;
  }
}
