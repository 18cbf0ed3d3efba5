import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { waitUntil } from '../../harness/wait-until.ts';
import { install } from '../debian.ts';
import { ROOT, sh } from '../shell.ts';
import { API_SERVER, GATEWAY, NODE, TOKEN } from './api.ts';

export const PROGRAMS = [
  'helm',
  'kubectl',
  'etcd',
  'kube-apiserver',
  'kube-controller-manager',
  'kube-proxy',
  'kube-scheduler',
];

/** The node, and a machine beside it in the namespace `guest`. Packets for an address without a pod vanish. */
const NETWORK = `
  mkdir -p /run/netns && mount -t tmpfs pods /run/netns
  ip link set lo up
  ip address add ${GATEWAY} dev lo
  ip route add blackhole 10.244.0.0/16
  echo 1 > /proc/sys/net/ipv4/ip_forward
  ip netns add guest
  ip link add guests up type veth peer name eth0 netns guest
  ip address add 10.0.0.1/24 dev guests
  ip -n guest address add 10.0.0.11/24 dev eth0
  ip -n guest link set eth0 up
  ip -n guest route add default via 10.0.0.1`;

const NODE_OBJECT = {
  apiVersion: 'v1',
  kind: 'Node',
  metadata: { name: NODE },
  status: { addresses: [{ type: 'InternalIP', address: '10.0.0.1' }] },
};

const CONTROL_PLANE = `
  etcd --data-dir etcd &> logs/etcd &
  openssl genrsa -out accounts.key 2048
  echo ${TOKEN},admin,admin,system:masters > tokens.csv
  kube-apiserver --etcd-servers http://127.0.0.1:2379 --bind-address 127.0.0.1 --advertise-address 10.0.0.1 --cert-dir api \\
    --token-auth-file tokens.csv --authorization-mode RBAC --service-cluster-ip-range 10.96.0.0/16 \\
    --service-account-issuer test --service-account-key-file accounts.key --service-account-signing-key-file accounts.key \\
    &> logs/kube-apiserver &
  kubectl config set-cluster test --server ${API_SERVER} --certificate-authority api/apiserver.crt --tls-server-name 10.0.0.1
  kubectl config set-credentials admin --token ${TOKEN}
  kubectl config set-context test --cluster test --user admin
  kubectl config use-context test
  until kubectl get --raw /readyz; do sleep 1; done
  echo '${JSON.stringify(NODE_OBJECT)}' | kubectl create -f -
  kube-controller-manager --kubeconfig $KUBECONFIG --leader-elect=false --secure-port 0 --controllers \\
    statefulset,deployment,job,replicaset,endpointslice,disruption,horizontalpodautoscaling,serviceaccount,pvc-protection \\
    &> logs/kube-controller-manager &
  # Otherwise it would change the limit of connections for the whole machine.
  kube-proxy --kubeconfig $KUBECONFIG --hostname-override ${NODE} --proxy-mode nftables --conntrack-max-per-core 0 \\
    --oom-score-adj 0 &> logs/kube-proxy &`;

/** `kubectl exec` would need a real kubelet. */
const KUBECTL = `
  kubectl() {
    if [ "$1" != exec ]; then command kubectl "$@"; return; fi
    if [ "$2" = -i ]; then bash ~/pods/$3/enter "\${@:5}"; else bash ~/pods/$2/enter "\${@:4}" < /dev/null; fi
  }`;

/**
 * Kubernetes with one node, in namespaces without a way out. The API server, its controllers and kube-proxy are real. The
 * kubelet and the DNS are stand-ins. Every pod runs the image that is unpacked in the folder `image`.
 */
export class Cluster {
  readonly #folder: string;
  readonly #process: ChildProcess;

  static async start(folder: string, dnsLagSeconds: number): Promise<Cluster> {
    await install('iproute2', 'nftables', 'dnsmasq-base', 'openssl', 'curl', 'procps', 'age');
    const cluster = new Cluster(folder, dnsLagSeconds);
    try {
      await waitUntil(() => existsSync(join(folder, 'started')), 'the API server', 300_000);
    } catch (cause) {
      await cluster.stop();
      throw new Error(await cluster.logs(), { cause });
    }
    return cluster;
  }

  private constructor(folder: string, dnsLagSeconds: number) {
    this.#folder = folder;
    const script = `
      ${this.#setUp()}
      mkdir logs && exec &> logs/start
      ${NETWORK}
      ${CONTROL_PLANE}
      export NODE_EXTRA_CA_CERTS=api/apiserver.crt
      node ${import.meta.dirname}/dns.ts ${dnsLagSeconds} &> logs/dns &
      node ${import.meta.dirname}/kubelet.ts &> logs/kubelet &
      touch started
      wait`;
    writeFileSync(join(folder, 'start'), script);
    const namespaces = ['--net', '--mount', '--pid', '--fork', '--kill-child', '--mount-proc'];
    const command = ['--pdeathsig', 'KILL', 'unshare', ...namespaces, 'bash', '-e', join(folder, 'start')];
    this.#process = spawn('setpriv', command, { stdio: 'ignore' });
  }

  /** Runs a script on the node, in the cluster's folder. Returns its output. */
  run(script: string): Promise<string> {
    const ns = `/proc/${this.#process.pid}/ns`;
    return sh(
      `exec nsenter --net=${ns}/net --mount=${ns}/mnt --pid=${ns}/pid_for_children bash -eo pipefail -c "$1$2"`,
      `${this.#setUp()}${KUBECTL}\n`,
      script,
    );
  }

  /** The ends of the logs of Kubernetes and of all pods. */
  logs(): Promise<string> {
    return sh(
      `cd ${this.#folder}; shopt -s nullglob; { tail -n 5 logs/*; tail -n 25 pods/*/log || true; } < /dev/null | cut -c -400`,
    );
  }

  /** Ends all processes, and with them the namespaces. */
  async stop(): Promise<void> {
    if (this.#process.exitCode !== null) return;
    const ended = once(this.#process, 'exit');
    await sh(`kill -KILL $(pgrep --parent ${this.#process.pid})`);
    await ended;
  }

  #setUp(): string {
    return `
      cd ${this.#folder}
      export HOME=$PWD KUBECONFIG=$PWD/kubeconfig PATH=${ROOT}/node_modules/.bin:$PATH no_proxy='*' NO_PROXY='*'`;
  }
}
