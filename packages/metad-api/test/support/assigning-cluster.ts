import { setImmediate as nextTurn } from 'node:timers/promises';
import { type Setting, writeOf } from '@metad/kv-store';
import { expect } from 'vitest';
import type {
  AssignedNetwork,
  AssignmentChange,
  AssignmentResult,
} from '../../src/client/vm/gateway-assignments.ts';
import { restoredGatewayKeys } from '../../src/vm/records/gateway-keys.ts';
import { NIC_HEADER, QUERY_HEADER, SEGMENT_HEADER } from '../../src/vm/records/gateway-protocol.ts';
import { GatewayCluster, type Hypervisor, NODES } from './gateway-cluster.ts';
import { newGatewayKey } from './gateway-node.ts';

export const MAC = '52:54:00:00:00:13';

interface Fetched {
  readonly cluster: string;
  readonly revision: number;
  readonly networks: readonly (AssignedNetwork & { readonly handover?: number })[];
  readonly prefer: readonly string[];
  readonly replaces?: string;
}

/** A cluster whose gateways have managed bridges. */
export class AssigningCluster extends GatewayCluster {
  constructor() {
    super();
    // A write takes time, so that those of different nodes overlap.
    const propose = this.replica.propose.bind(this.replica);
    this.replica.propose = (write) => nextTurn(write).then(propose);
  }

  async join(name: string, managedBridges = ['br*'], networks: string[] = []): Promise<Hypervisor> {
    const { publicKey, fingerprint } = newGatewayKey();
    const response = await this.manage('PUT', `/v1/gateways/${name}`, {
      networks,
      managedBridges,
      publicKey,
    });
    expect(response.status).toBe(200);
    return this.start(fingerprint);
  }

  /** Default: for all gateways. */
  async assign(change: Partial<AssignmentChange>, at = 1) {
    const response = await this.manage('PATCH', '/v1/gateways', { gateways: 'all', ...change }, at);
    return {
      status: response.status,
      ...((await response.json()) as AssignmentResult & { message?: string }),
    };
  }

  async fetch(hypervisor: Hypervisor): Promise<Fetched> {
    return JSON.parse((await this.send(hypervisor, 1, { [QUERY_HEADER]: 'assignment' }).ended).text);
  }

  async confirm(hypervisor: Hypervisor): Promise<void> {
    const { cluster, revision } = await this.fetch(hypervisor);
    hypervisor.report = { assignment: { cluster, revision } };
    for (const node of hypervisor.nodes) await this.probe(hypervisor, node);
  }

  ask(hypervisor: Hypervisor, network: string, segment?: string, headers: object = {}) {
    return this.send(hypervisor, 2, {
      [NIC_HEADER]: `${MAC}@${network}`,
      [SEGMENT_HEADER]: segment,
      ...headers,
    });
  }

  /** Whether a node confirms a guest's NIC. */
  async reads(hypervisor: Hypervisor, network: string, segment?: string): Promise<boolean> {
    return (await this.ask(hypervisor, network, segment).ended).headers.has(NIC_HEADER);
  }

  backup(): Setting[] {
    return this.replica.state.read((view) => view.settings('gateway/'));
  }

  async restore(backup: readonly Setting[]): Promise<void> {
    const settings = [...this.backup().map(([name]): Setting => [name, '']), ...restoredGatewayKeys(backup)];
    await this.replica.propose(writeOf([{ type: 'setSettings', settings }]));
    this.id += 'c';
    this.restart(...NODES);
  }
}
