import { hash } from 'node:crypto';
import { EventEmitter, once } from 'node:events';
import { Duplex } from 'node:stream';
import { MAX_FEATURE_LEVEL } from '@metad/kv-store/internal';
import { onTestFinished } from 'vitest';
import type { GatewayDetails, GatewayStatusList } from '../../src/client/vm/managed-gateways.ts';
import { markAsGateway } from '../../src/core/http/connection-key.ts';
import type { Replica } from '../../src/core/replica.ts';
import { DEFAULT_METAD_SETTINGS } from '../../src/core/settings.ts';
import { createMetadApps, type MetadApps, type MetadDependencies } from '../../src/metad-apps.ts';
import type { GatewayStream } from '../../src/vm/gateways/requests/stream-exchange.ts';
import { NIC_HEADER, QUERY_HEADER, REPORT_HEADER } from '../../src/vm/records/gateway-protocol.ts';
import { newGatewayKey } from './gateway-node.ts';
import { InProcessReplica } from './in-process-replica.ts';
import { HEALTHY } from './test-gateway.ts';
import { askManage, JSON_TYPE, ManualClock, settle, stopSchedulerClock } from './test-node.ts';

export const TICK_MS = 5000;
export const [VOTERS, LEARNER] = [[1, 2], 3] as const;
export const NODES = [...VOTERS, LEARNER];

/** A gateway's process. A test changes its fields. */
export interface Hypervisor {
  key: string;
  address: string;
  nodes: readonly number[];
  /** Null: it sends no report. */
  report: object | null;
  /** Makes the list of all its VMs, when a node asks for it. */
  inventory?: () => { readonly uuids: readonly string[]; readonly problem?: string } | null;
}

export interface RelayedAnswer {
  /** 0: no answer, as after a reset. */
  status: number;
  readonly headers: Headers;
  text: string;
}

/** Two voters and a learner that share one state, and the gateways that probe them at each tick. There are no sockets. */
export class GatewayCluster {
  replica = new InProcessReplica();
  readonly clock = new ManualClock();
  readonly running = new Set<Hypervisor>();
  /** These nodes have no link with any other. */
  readonly cutOff = new Set<number>();
  /** The length of each answer to a peer query, in bytes. */
  readonly answers: { readonly kind: string; readonly bytes: number }[] = [];
  id = 'c';
  /** Whether the learner has joined by an invitation. */
  isLearnerInvited = false;
  /** Replaces the answers of the learner. */
  forge: ((query: { readonly kind: string; readonly from: number }) => string) | null = null;
  readonly #apps = new Map<number, MetadApps>();
  readonly #parts: Partial<MetadDependencies>;
  #hypervisors = 0;

  constructor(parts: Partial<MetadDependencies> = {}) {
    this.#parts = parts;
    stopSchedulerClock();
    this.replica.applyAll([{ type: 'setFeatureLevel', level: MAX_FEATURE_LEVEL }]);
    this.restart(...NODES);
    onTestFinished(() => {
      for (const apps of this.#apps.values()) apps.stop();
      this.replica.close();
    });
  }

  restart(...ids: number[]): void {
    for (const id of ids) {
      this.#apps.get(id)?.stop();
      const parts = { replica: this.#replicaOf(id), clock: this.clock, settings: DEFAULT_METAD_SETTINGS };
      const onError = (error: unknown) => void Promise.reject(error);
      this.#apps.set(
        id,
        createMetadApps({ barrierSpacingMs: 0, ...parts, ...this.#parts, onError, gatewayPollMs: TICK_MS }),
      );
    }
  }

  /** Restarts all nodes as a new cluster with this state. */
  replaceState(stored: Uint8Array): void {
    const old = this.replica;
    this.replica = new InProcessReplica(stored);
    this.id += 'c';
    this.restart(...NODES);
    old.close();
  }

  #replicaOf(id: number): Replica {
    const { replica } = this;
    return {
      state: replica.state,
      propose: (write) => replica.propose(write),
      readBarrier: () => replica.readBarrier(),
      version: () => replica.version(),
      subscribe: (listener) => replica.subscribe(listener),
      clusterTime: () => Date.UTC(2030, 0) + this.clock.now(),
      status: () => ({
        ...replica.status(),
        ...(this.cutOff.has(id) && { caughtUp: false, showsLastState: true }),
        id,
        members: NODES,
        isVoter: id !== LEARNER,
        trusted: { cluster: this.id, index: 1, members: this.isLearnerInvited ? VOTERS : NODES },
      }),
      survey: async (node, question) => {
        const mayAsk = id !== LEARNER || !this.isLearnerInvited;
        if (!mayAsk || this.cutOff.has(id) || this.cutOff.has(node))
          return { type: 'silent', reason: 'it is down' };
        const text = await this.apps(node).observations.answer(question);
        this.answers.push({ kind: JSON.parse(question).kind, bytes: Buffer.byteLength(text) });
        return {
          type: 'answered',
          text: node === LEARNER && this.forge ? this.forge(JSON.parse(question)) : text,
        };
      },
    };
  }

  apps(id: number): MetadApps {
    return this.#apps.get(id) as MetadApps;
  }

  manage(method: string, path: string, body?: unknown, at = 1): Promise<Response> {
    return askManage(this.apps(at), path, { method, body, headers: JSON_TYPE });
  }

  /** Returns the fingerprint. */
  async addKey(name: string, expires: string | null = null, networks = ['red']): Promise<string> {
    const { publicKey, fingerprint } = newGatewayKey();
    await this.manage('PUT', `/v1/gateways/${name}`, { networks, publicKey, expires });
    return fingerprint;
  }

  start(key: string, more: Partial<Hypervisor> = {}): Hypervisor {
    this.#hypervisors += 1;
    const hypervisor = { key, address: `10.0.0.${this.#hypervisors}`, nodes: NODES, report: {}, ...more };
    this.running.add(hypervisor);
    return hypervisor;
  }

  async pass(ms: number): Promise<void> {
    for (let left = ms; left > 0; left -= TICK_MS) {
      for (const hypervisor of this.running)
        for (const node of hypervisor.nodes) await this.probe(hypervisor, node);
      this.clock.advance(Math.min(left, TICK_MS));
      await settle();
    }
  }

  /** Returns the status of the last answer. */
  async probe(hypervisor: Hypervisor, node: number): Promise<number> {
    const body = hypervisor.report && JSON.stringify({ ...HEALTHY, ...hypervisor.report });
    const digest = body && { [REPORT_HEADER]: hash('sha256', body) };
    const post = (query: string, text: string) =>
      this.send(hypervisor, node, { ':method': 'POST', [QUERY_HEADER]: query, ...digest }, text).ended;
    const first = await this.send(hypervisor, node, { [QUERY_HEADER]: 'status', ...digest }).ended;
    if (body === null || first.status !== 200) return first.status;
    const { wantsVms, wantsInventory: id } = JSON.parse(first.text);
    const last = wantsVms ? await post('vms', body) : first;
    const inventory = id && hypervisor.inventory?.();
    if (!inventory) return last.status;
    const { run = '' } = JSON.parse(body);
    return (await post('inventory', JSON.stringify({ id, run, problem: '', ...inventory }))).status;
  }

  async askAsGuest(hypervisor: Hypervisor, nic: string): Promise<void> {
    await this.send(hypervisor, hypervisor.nodes[0] ?? 1, { [NIC_HEADER]: nic }).ended;
  }

  send(hypervisor: Hypervisor, node: number, headers: object, body: string | null = '') {
    return sendAsGateway(this.apps(node), hypervisor, headers, body);
  }

  async list(at = 1): Promise<GatewayStatusList> {
    return (await (
      await this.manage('GET', '/v1/gateway-status', undefined, at)
    ).json()) as GatewayStatusList;
  }

  async show(name: string, at = 1): Promise<GatewayDetails> {
    return (await (
      await this.manage('GET', `/v1/gateway-status/${name}`, undefined, at)
    ).json()) as GatewayDetails;
  }

  /** The state and the problems of each gateway, as in `up key`. */
  async verdicts(at = 1): Promise<Record<string, string>> {
    const { gateways } = await this.list(at);
    return Object.fromEntries(
      gateways.map(({ name, state, problems }) => [
        name,
        [state, ...problems.map(({ kind }) => kind)].join(' '),
      ]),
    );
  }
}

/** Begins a request. `answer` grows until it has ended. With null, the body comes from `push`. */
export function sendAsGateway(
  apps: MetadApps,
  { key, address }: Pick<Hypervisor, 'key' | 'address'>,
  headers: object,
  body: string | null = '',
) {
  const answer: RelayedAnswer = { status: 0, headers: new Headers(), text: '' };
  const stream = new Duplex({
    read: () => undefined,
    write(chunk, _, done) {
      answer.text += chunk;
      done();
    },
  });
  if (body !== null) for (const chunk of [body, null]) stream.push(chunk);
  const respond = ([, status, ...fields]: [string, number, ...string[]]) => {
    answer.status = status;
    for (let i = 0; i < fields.length; i += 2) answer.headers.append(fields[i] ?? '', fields[i + 1] ?? '');
  };
  const socket = Object.assign(new EventEmitter(), { remoteAddress: address });
  const request = {
    stream: Object.assign(stream, { respond }),
    headers,
    socket,
    port: {},
  } as unknown as GatewayStream;
  markAsGateway(request.socket, key);
  stream.once('finish', () => stream.destroy());
  const ended = once(stream, 'close').then(() => answer);
  apps.serveStream(request);
  return {
    answer,
    ended,
    push: (text: string | null) => stream.push(text),
    leave: () => void stream.destroy(),
  };
}
