// A node with applications whose members read the entries of all members, and a bystander that only boots.

import { send } from '../../../examples/learner-capacity/fleet.ts';
import { type AppServer, type ServerName, startAppServer } from '../app-cluster/servers.ts';
import { entryOf } from '../app-cluster/workload.ts';
import { sourceOf } from '../fleet/requests.ts';
import { urlOf } from '../fleet/servers.ts';
import { end, startJob } from '../processes.mjs';
import type { BystanderJob, Latencies } from '../programs/bystander.ts';

const CLIENTS_PER_WRITE = 500;

const hostsOf = (app: number): string => `/apps/app-${app}/hosts`;

export class Site {
  readonly node: AppServer;
  /** The bystander has the number 0. */
  #lastClient = 0;

  private constructor(node: AppServer) {
    this.node = node;
  }

  /** Each application has `entries` entries of 15 values. */
  static async start(
    name: ServerName,
    dir: string,
    { apps, entries }: { readonly apps: number; readonly entries: number },
  ): Promise<Site> {
    const document = Object.fromEntries(Array.from({ length: entries }, (_, n) => [`i-${n}`, entryOf(n)]));
    const writes = Array.from({ length: apps }, (_, app) => ({ path: `data${hostsOf(app)}`, document }));
    const node = await startAppServer(name, dir, writes);
    await send('PUT', `${urlOf(node.manage)}/v1/hosts/bystander`, {
      addresses: [sourceOf(0)],
      cloudInit: { 'user-data': '#!/bin/sh\necho booted\n' },
    });
    return new Site(node);
  }

  /**
   * Registers clients that see the entries of an application at `/self/hosts`, and returns their loopback addresses.
   *
   * Unless `isShared` is set, each client has a wildcard rule that no other client has. The rule hides nothing, but the
   * node shares a rendering only between clients with equal wildcard rules, so it must read all values for each client.
   */
  async addClients(count: number, { app = 0, isShared = false } = {}): Promise<string[]> {
    const addresses = Array.from({ length: count }, (_, i) => sourceOf(this.#lastClient + 1 + i));
    this.#lastClient += count;
    const hosts = hostsOf(app);
    const rulesOf = (address: string) => [
      { path: hosts, mode: 1 },
      ...(isShared ? [] : [{ path: `${hosts}/*/hidden-from-${address}`, mode: 0 }]),
    ];
    for (let from = 0; from < count; from += CLIENTS_PER_WRITE) {
      const batch = addresses.slice(from, from + CLIENTS_PER_WRITE);
      const by = (value: (address: string) => unknown) =>
        Object.fromEntries(batch.map((address) => [address, value(address)]));
      await this.node.write({ path: 'mapping', document: by(() => ({ hosts })) });
      await this.node.write({ path: 'rule', document: by(rulesOf) });
    }
    await this.node.clock.untilIdle();
    return addresses;
  }

  change(app: number, status: string): Promise<void> {
    return this.node.write({ path: `data${hostsOf(app)}/i-0/status`, document: status });
  }

  /** Measures the bystander's requests while `load` runs. */
  async withBystander<T>(load: () => Promise<T>): Promise<[T, Latencies]> {
    const job: BystanderJob = { port: this.node.port, manage: this.node.manage, address: sourceOf(0) };
    const bystander = startJob('bystander.ts', job);
    await new Promise((resolve) => bystander.stderr.once('data', resolve).once('close', resolve));
    const result = await load();
    return [result, await bystander.finish()];
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await end(this.node.child, 'SIGKILL');
  }
}
