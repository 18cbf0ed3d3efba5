import { appendFileSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { onTestFinished } from 'vitest';
import { Guest } from './agent-guest.ts';
import type { Cluster } from './cluster.ts';

/** Agents of the hosts `web-1` and so on, which have the profile `shop`. Each keeps the file `release`, and reloads it. */
export class GroupGuests {
  readonly guests: Guest[] = [];
  readonly #cluster: Cluster;
  readonly #journal: string;

  constructor(cluster: Cluster) {
    this.#cluster = cluster;
    this.#journal = join(cluster.scratch('journal'), 'reloads');
    appendFileSync(this.#journal, '');
  }

  /** The reload of the release `bad` fails, and the health check fails while the guest has the file `sick`. */
  async add(nodes: readonly number[]): Promise<Guest> {
    const n = this.guests.length + 1;
    const [name, folder] = [`web-${n}`, this.#cluster.scratch(`web-${n}`)];
    const guest = new Guest(folder, `127.0.3.${n}`);
    this.guests.push(guest);
    const host = { addresses: [guest.address], profiles: ['shop'], mapping: { shop: '/shop' } };
    await this.#cluster.client([1, 2, 3]).hosts.put(name, host);
    const file = guest.path('release');
    const note = (event: string) => `echo ${event} ${name} $(cat ${file}) >> ${this.#journal}`;
    const reload_cmd = `${note('begin')}; sleep 0.1; ${note('end')}; ! grep -q bad ${file}`;
    guest.keep('release', { keys: ['/self/shop/release'], reload_cmd });
    await guest.connect(nodes.map((id) => this.#cluster.node(id).ports.metadata));
    return guest;
  }

  start(guest: Guest, ...flags: string[]) {
    const health = [
      '-health-cmd',
      `test ! -e ${guest.path('sick')}`,
      '-health-delay',
      '0s',
      '-health-grace',
      '0s',
    ];
    return guest.start('-group', ...health, ...flags);
  }

  /** Prints the agents' logs if the current test fails. */
  logFailure(): void {
    onTestFinished(({ task }) => {
      if (task.result?.state === 'fail') for (const { log } of this.guests) console.error(log);
    });
  }

  get releases(): (string | null)[] {
    return this.guests.map((guest) => guest.read('release'));
  }

  /** The lines `begin HOST RELEASE` and `end HOST RELEASE` of all reloads. */
  get reloads(): string[] {
    return readFileSync(this.#journal, 'utf8').split('\n').slice(0, -1);
  }

  /** The most reloads that have run at once, from this line of `reloads` on. */
  mostAtOnce(from: number): number {
    let [running, most] = [0, 0];
    for (const line of this.reloads.slice(from)) {
      running += line.startsWith('begin') ? 1 : -1;
      most = Math.max(most, running);
    }
    return most;
  }

  async close(): Promise<void> {
    await Promise.all(this.guests.map((guest) => guest.close()));
  }
}
