import { hash } from 'node:crypto';
import { writeOf } from '@metad/kv-store';
import { MAX_FEATURE_LEVEL } from '@metad/kv-store/internal';
import { onTestFinished } from 'vitest';
import { readGatewayFindings } from '../../integrations/operator-shared/src/gateway-checks.ts';
import type { GatewayDetails } from '../../packages/metad-api/src/client/vm/managed-gateways.ts';
import { DEFAULT_METAD_SETTINGS } from '../../packages/metad-api/src/core/settings.ts';
import { createMetadApps, type MetadApps } from '../../packages/metad-api/src/metad-apps.ts';
import { ENROLLMENT_RATE } from '../../packages/metad-api/src/vm/enrollment/requests/enroller.ts';
import { sendAsGateway } from '../../packages/metad-api/test/support/gateway-cluster.ts';
import { newGatewayKey } from '../../packages/metad-api/test/support/gateway-node.ts';
import { InProcessReplica } from '../../packages/metad-api/test/support/in-process-replica.ts';
import { HEALTHY } from '../../packages/metad-api/test/support/test-gateway.ts';
import {
  askManage,
  JSON_TYPE,
  ManualClock,
  stopSchedulerClock,
} from '../../packages/metad-api/test/support/test-node.ts';
import { Database } from '../harness/sqlite.ts';
import type { rowsOf } from './gateways.ts';

// Runs a real node on a stored state. Many sequences lead to the same state and reports, so each result is kept.

export const GATEWAYS = ['hv1', 'hv2'] as const;
export type Gateway = (typeof GATEWAYS)[number];
export type Request = readonly [method: string, path: string, body?: object];
export type Reports = Record<Gateway, ReturnType<typeof rowsOf>>;

const KEYS = { hv1: newGatewayKey(), hv2: newGatewayKey() };
const HEADER = 'x-metad-gateway-';

export const ADD_GATEWAYS = GATEWAYS.map(
  (name): Request => [
    'PUT',
    `/v1/gateways/${name}`,
    { networks: [], managedBridges: ['br'], publicKey: KEYS[name].publicKey },
  ],
);

/** What the VMs get, and what the operator is told. */
export interface Outcome {
  readonly state: ClusterState;
  /** One for each NIC that gets user-data. */
  readonly reads: readonly { vm: string; nic: string; host: string; tenant: string }[];
  readonly warnings: readonly { fault: string; remedy: string }[];
  /** By VM: the reasons in `metadctl gateway show`, and by host: the remedy in `metadctl host show`. */
  readonly details: ReadonlyMap<string, string>;
}

/** The tables that the operations change. The others have the version and the history, which only grow. */
const TABLES = ['data', 'mapping', 'rules', 'settings', 'registry'];
type Rows = readonly (readonly object[])[];

/** Starting a node costs ten times as much as an operation. So one node serves all states, and its rows are replaced. */
export class Node {
  readonly replica = Object.assign(new InProcessReplica(), { cluster: 'c' });
  readonly apps: MetadApps;
  readonly #clock = new ManualClock();
  readonly #db = new Database(this.replica.file);
  #loaded: Rows | undefined;

  constructor() {
    stopSchedulerClock();
    this.replica.applyAll([{ type: 'setFeatureLevel', level: MAX_FEATURE_LEVEL }]);
    const parts = { replica: this.replica, clock: this.#clock, settings: DEFAULT_METAD_SETTINGS };
    this.apps = createMetadApps({ ...parts, barrierSpacingMs: 0 });
    onTestFinished(() => {
      this.apps.stop();
      this.#db.close();
      this.replica.close();
    });
  }

  save(): Rows {
    this.#loaded = TABLES.map((table) => this.#db.prepare(`SELECT * FROM ${table}`).all() as object[]);
    this.replica.commands.length = 0;
    return this.#loaded;
  }

  /** To the node, this looks like a snapshot with a new version. */
  load(rows: Rows): void {
    const [db, { replica }] = [this.#db, this];
    this.#clock.advance(2 * ENROLLMENT_RATE.intervalMs);
    if (rows === this.#loaded && replica.commands.length === 0) return;
    db.prepare('BEGIN').run();
    for (const [at, table] of TABLES.entries()) {
      db.prepare(`DELETE FROM ${table}`).run();
      const values = rows[at]?.map(Object.values) ?? [];
      const insert = values[0] && db.prepare(`INSERT INTO ${table} VALUES (${values[0].map(() => '?')})`);
      for (const row of values) insert?.run(...row);
    }
    db.prepare('COMMIT').run();
    replica.holdBack();
    replica.applyAll([writeOf([{ type: 'setSettings', settings: [['test', `${replica.version()}`]] }])]);
    replica.installSnapshot();
    [this.#loaded, replica.commands.length, replica.writes.length] = [rows, 0, 0];
  }

  async manage(...[method, path, body]: Request): Promise<Response> {
    const response = await askManage(this.apps, path, { method, body, headers: JSON_TYPE });
    if (!response.ok) throw new Error(`${method} ${path}: ${await response.text()}`);
    return response;
  }

  async get<Body>(path: string): Promise<Body> {
    return (await (await this.manage('GET', path)).json()) as Body;
  }

  send(gateway: Gateway, path: string, fields: Record<string, string | undefined>, body = '') {
    const headers = Object.fromEntries(Object.entries(fields).map(([name, text]) => [HEADER + name, text]));
    const source = { key: KEYS[gateway].fingerprint, address: `10.0.0.${gateway.at(-1)}` };
    const head = { ':method': body ? 'POST' : 'GET', ':path': path, ...headers };
    return sendAsGateway(this.apps, source, head, body).ended;
  }
}

export class ClusterState {
  readonly assignments: Record<Gateway, { readonly revision: number }>;
  readonly #node: Node;
  readonly #rows: Rows;
  readonly #results = new Map<string, Promise<unknown>>();

  /** Takes the present state of the node. */
  constructor(node: Node, assignments = { hv1: { revision: 0 }, hv2: { revision: 0 } }) {
    [this.#node, this.#rows, this.assignments] = [node, node.save(), assignments];
  }

  /** Sends requests that must succeed. Returns their warnings. */
  write(requests: readonly Request[], reports?: Reports): Promise<{ state: ClusterState; warnings: string }> {
    return this.#run(requests, reports, async (node) => {
      let warnings = '';
      for (const request of requests) {
        const response = await node.manage(...request);
        warnings += `${response.headers.get('x-metad-warning')} ${await response.text()}`;
      }
      return { state: await this.#stateOf(node), warnings };
    });
  }

  /** Each VM requests its user-data on each NIC. The operator then checks the health. */
  observe(reports: Reports): Promise<Outcome> {
    return this.#run('observe', reports, async (node) => {
      const reads = [];
      for (const gateway of GATEWAYS)
        for (const { nic, segment, name: vm, uuid, proof, otherMacs, home } of reports[gateway].vms) {
          const others = reports[gateway].vms.filter((one) => one.name === vm && one.nic !== nic);
          const nics = others.map((one) => `${one.nic}=${one.segment}`).join();
          const fields = { nic, segment, vm, uuid, proof, nics, macs: otherMacs?.join(), home };
          const { text, headers } = await node.send(gateway, '/nocloud/user-data', fields);
          const [, tenant] = /secret of (\w+)/.exec(text) ?? [];
          if (tenant) reads.push({ vm, nic, tenant, host: headers.get(`${HEADER}host`) ?? '' });
        }
      const findings = await readGatewayFindings({ status: () => node.get('/v1/gateway-status') }, {});
      const warnings = findings.flatMap(({ fault, remedy = '' }) => (fault ? { fault, remedy } : []));
      const details = warnings.length > 0 ? await readDetails(node) : new Map();
      return { state: await this.#stateOf(node), reads, warnings, details };
    });
  }

  #run<Result>(action: unknown, reports: Reports | undefined, act: (node: Node) => Promise<Result>) {
    const key = hash('sha1', JSON.stringify([action, reports]));
    const run = async () => {
      const node = this.#node;
      node.load(this.#rows);
      for (const gateway of reports ? GATEWAYS : []) {
        const assignment = { cluster: 'c', revision: this.assignments[gateway].revision };
        const body = JSON.stringify({ ...HEALTHY, ...reports?.[gateway], assignment });
        const { status, text } = await node.send(gateway, '/', { query: 'vms', vms: key }, body);
        if (status >= 400) throw new Error(text);
      }
      return await act(node);
    };
    if (!this.#results.has(key)) this.#results.set(key, run());
    return this.#results.get(key) as Promise<Result>;
  }

  async #stateOf(node: Node): Promise<ClusterState> {
    if (node.replica.commands.length === 0) return this;
    const key = JSON.stringify(node.replica.commands);
    const read = async () => {
      const fetch = async (name: Gateway) =>
        JSON.parse((await node.send(name, '/', { query: 'assignment' })).text);
      return new ClusterState(node, { hv1: await fetch('hv1'), hv2: await fetch('hv2') });
    };
    // Each enrollment generates another name for its host.
    if (key.includes('enrollHost')) return await read();
    if (!this.#results.has(key)) this.#results.set(key, read());
    return await (this.#results.get(key) as Promise<ClusterState>);
  }
}

async function readDetails(node: Node): Promise<Map<string, string>> {
  const details = new Map<string, string>();
  for (const name of GATEWAYS)
    for (const { vm, reason } of (await node.get<GatewayDetails>(`/v1/gateway-status/${name}`)).nics)
      details.set(vm, `${details.get(vm) ?? ''} ${reason}`);
  type Hosts = { hosts: { name: string; condition?: { remedy: string | null } }[] };
  for (const { name, condition } of (await node.get<Hosts>('/v1/hosts?conditions=true')).hosts)
    details.set(name, condition?.remedy ?? '');
  return details;
}
