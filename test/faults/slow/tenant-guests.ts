import { setTimeout as sleep } from 'node:timers/promises';
import { type GuestFleet, macOf } from '../../harness/guest-fleet.ts';
import { send } from '../../harness/http.ts';
import { type FaultySite, TENANTS } from '../guests/site.ts';
import { BOOT_FILE, serverOf } from './observations.ts';

/** So many that each of four nodes almost certainly gets some. Both tenants use the same MAC addresses. */
const GUESTS_PER_TENANT = 24;
const WRITE_PAUSE_MS = 150;

/** Guests of two tenants behind one relay. */
export class TenantGuests {
  /** Each response so far that was not the guest's own, latest boot file. */
  readonly wrongResponses: string[] = [];
  readonly #site: FaultySite;
  readonly #guests: { readonly name: string; readonly nic: string; readonly port: number }[] = [];
  #edition = 0;

  constructor(site: FaultySite) {
    this.#site = site;
  }

  async connect(relay: GuestFleet): Promise<void> {
    for (const tenant of TENANTS)
      for (let n = 0; n < GUESTS_PER_TENANT; n += 1)
        this.#guests.push({
          name: `${tenant}-${n}`,
          nic: `${macOf(n)}@${tenant}`,
          port: await relay.listen(macOf(n), tenant),
        });
  }

  /** Gives each guest a new boot file. */
  async register(): Promise<void> {
    this.#edition += 1;
    const puts = this.#guests.map(({ name, nic }) => ({
      put: `/v1/hosts/${name}`,
      value: { macs: [nic], cloudInit: { 'user-data': this.#fileOf(name) } },
    }));
    await this.#site.write(...puts);
  }

  /** Each guest reads its boot file. Returns the processes that have responded. */
  async boot(): Promise<Set<string | undefined>> {
    const boots = this.#guests.map(async ({ name, port }) => {
      try {
        const reply = await send({ port, path: BOOT_FILE });
        if (reply.text === this.#fileOf(name)) return serverOf(reply);
        this.wrongResponses.push(`${name}, edition ${this.#edition}: ${reply.status} ${reply.text}`);
      } catch (error) {
        this.wrongResponses.push(`${name}: ${error}`);
      }
      return undefined;
    });
    return new Set(await Promise.all(boots));
  }

  /** Writes other data during `story`, because a slow disk delays guests only while the log grows. */
  async underWrites(story: () => Promise<unknown>): Promise<void> {
    let isOver = false;
    const write = async (): Promise<void> => {
      for (let n = 0; !isOver; await sleep(WRITE_PAUSE_MS))
        await this.#site.write({ put: '/v1/data/load', value: `${n++}` });
    };
    await Promise.all([
      write(),
      story().finally(() => {
        isOver = true;
      }),
    ]);
  }

  #fileOf(name: string): string {
    return `#!${name}, edition ${this.#edition}`;
  }
}
