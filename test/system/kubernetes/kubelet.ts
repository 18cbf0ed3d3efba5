import { setTimeout as sleep } from 'node:timers/promises';
import { relayIn } from '../relay.ts';
import { BUCKET_SOCKET, call, DEAD, list, NAMESPACE, NODE, POD, type Pod } from './api.ts';
import { Container } from './container.ts';
import { connect, disconnect, prepareVolumes, writeEntry } from './sandbox.ts';

// Stands in for the scheduler and the kubelet of one node: runs each pod of the API server, and reports its status.

const POLL_MS = 250;
const RESTART_PAUSE_MS = 2_000;

/** The pods that the API server has now, by their uid. */
let pods = new Map<string, Pod>();
const takenAddresses = new Set<string>();
const lastAddresses = new Map<string, string>();

/** A pod never gets the address that its name had last, and often that of another one. */
function takeAddress(name: string): string {
  for (let n = 2; ; n++) {
    const address = `10.244.0.${n}`;
    if (takenAddresses.has(address) || lastAddresses.get(name) === address) continue;
    takenAddresses.add(address);
    lastAddresses.set(name, address);
    return address;
  }
}

async function run(pod: Pod): Promise<void> {
  const { name, namespace, uid } = pod.metadata;
  const path = `/api/v1/namespaces/${namespace}/pods/${name}`;
  // These calls fail when the pod has just been deleted.
  const tell = (method: string, part: string, body: object) =>
    call(method, path + part, body).catch(console.log);
  const grace = (): number | undefined => pods.get(uid)?.metadata.deletionGracePeriodSeconds;
  const isDead = (): boolean => pods.get(uid)?.metadata.annotations[DEAD] !== undefined;
  const isWanted = (): boolean => pods.has(uid) && grace() === undefined && !isDead();
  let volumes: Map<string, string> | undefined;
  for (; volumes === undefined; await sleep(POLL_MS)) {
    if (!isWanted()) return;
    volumes = await prepareVolumes(pod).catch(
      (error: unknown) => void console.log(`${name} waits: ${error}`),
    );
  }
  await tell('POST', '/binding', { metadata: { name, uid }, target: { name: NODE } });
  const address = takeAddress(name);
  await connect(address);
  const command = await writeEntry(pod, address, volumes);
  if (pod.spec.restartPolicy === 'Never') {
    const endRelay = await relayIn(address, BUCKET_SOCKET);
    const job = new Container(pod, address, command);
    await job.ended;
    endRelay();
    await disconnect(address);
    takenAddresses.delete(address);
    await tell('PATCH', '/status', { status: { phase: job.hasSucceeded ? 'Succeeded' : 'Failed' } });
    return;
  }
  let container = new Container(pod, address, command);
  let [restartCount, reported] = [0, ''];
  const report = async (): Promise<void> => {
    const status = statusOf(pod, { address, container, restartCount });
    if (JSON.stringify(status) !== reported) await tell('PATCH', '/status', { metadata: { uid }, status });
    reported = JSON.stringify(status);
  };
  for (; isWanted(); await sleep(POLL_MS)) {
    await report();
    if (container.isRunning) continue;
    await sleep(RESTART_PAUSE_MS);
    container = new Container(pod, address, command);
    restartCount++;
  }
  // A pod that is deleted by force ends like one whose machine fails: nobody hears of it.
  const isConfirmed = !isDead();
  if (grace() && isConfirmed) {
    void container.stop(grace() ?? 0);
    // The readiness probe goes on while a pod stops.
    for (; container.isRunning; await sleep(POLL_MS)) await report();
  }
  await disconnect(address);
  await container.kill();
  takenAddresses.delete(address);
  if (isConfirmed) await tell('DELETE', '', { gracePeriodSeconds: 0, preconditions: { uid } });
}

function statusOf(
  { spec }: Pod,
  { address, container, restartCount }: { address: string; container: Container; restartCount: number },
): object {
  const [{ name, image }] = spec.containers;
  const [started, ready] = [container.isStarted, container.isReady].map((is) => is && container.isRunning);
  return {
    phase: 'Running',
    podIP: address,
    podIPs: [{ ip: address }],
    conditions: [{ type: 'Ready', status: ready ? 'True' : 'False' }],
    containerStatuses: [{ name, image, started, ready, restartCount, state: { running: {} } }],
  };
}

for (; ; await sleep(POLL_MS)) {
  const known = pods;
  pods = new Map(
    (await list(`/api/v1/namespaces/${NAMESPACE}/pods`, POD)).map((pod) => [pod.metadata.uid, pod]),
  );
  for (const [uid, pod] of pods) if (!known.has(uid)) void run(pod);
}
