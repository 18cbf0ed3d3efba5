import { randomUUID } from 'node:crypto';
import { z } from 'zod';
import { badRequest, type Problem } from '../../../core/http/problem.ts';
import type { ChangeFeed } from '../../../core/wait/change-feed.ts';
import type { Clock } from '../../../core/wait/deadlines.ts';
import { parseWithSchema } from '../../peer-queries/parse-json.ts';
import { UUID } from '../../records/gateway-protocol.ts';
import { type GatewayContacts, PROBE_INTERVAL_MS } from './gateway-contacts.ts';
import { LISTED_VM, listOf } from './gateway-report.ts';
import { VmIndex } from './vm-index.ts';

const MAX_VMS = 100_000;
/** Enough for two probes, and for reading the files of a large Proxmox cluster. */
const ROUND_MS = 3 * PROBE_INTERVAL_MS;
const CHECK_MS = 50;

/** integrations/gateway/relay/inventory.go writes it. */
const INVENTORY = z.object({
  /** The value of `wantsInventory` that the inventory responds to. */
  id: z.string(),
  /** As in the gateway's report. */
  run: z.string(),
  uuids: listOf(z.string().regex(UUID), MAX_VMS),
  /** Absent if the list would be too large. */
  vms: listOf(LISTED_VM, MAX_VMS).optional(),
  /** Why the list may be incomplete. Empty if it is complete. */
  problem: z.string().max(512),
});

export class ListedVms extends VmIndex {
  readonly uuidsOnly = new Set<string>();
  /** Each gateway of a Proxmox cluster lists all its VMs. */
  readonly #known = new Set<string>();

  add(gateway: string, { uuids, vms }: z.output<typeof INVENTORY>): void {
    if (vms === undefined) this.uuidsOnly.add(gateway);
    const described = new Set(vms?.flatMap((vm) => vm.uuids));
    const bare = uuids
      .filter((uuid) => !described.has(uuid))
      .map((uuid) => ({ name: '', proof: '', uuids: [uuid], macs: [], transient: false }));
    const added = [...(vms ?? []), ...bare].filter(
      (vm) => this.#known.size < this.#known.add(JSON.stringify(vm)).size,
    );
    this.set({ name: gateway, confirmedAt: 0 }, null, added);
  }
}

export interface ListFailure {
  readonly name: string;
  /** Why the gateway's list is incomplete. Null if it has sent none. */
  readonly problem: string | null;
}

interface Round {
  readonly gateways: ReadonlySet<string>;
  /** By gateway, then by its process: the problem of its response. */
  readonly answers: Map<string, Map<string, string>>;
  readonly vms: ListedVms;
}

/**
 * Queries gateways for their inventory: all VMs that their hypervisors have, running or stopped. A node can't
 * call a gateway, so it puts the id of a round into its responses to their probes. An inventory has that id, which proves
 * that it was created after the round began.
 */
export class Inventories {
  readonly #gatewayContacts: GatewayContacts;
  readonly #clock: Clock;
  readonly #feed: ChangeFeed;
  readonly #rounds = new Map<string, Round>();

  constructor(gatewayContacts: GatewayContacts, clock: Clock, feed: ChangeFeed) {
    this.#feed = feed;
    this.#gatewayContacts = gatewayContacts;
    this.#clock = clock;
  }

  get openRounds(): number {
    return this.#rounds.size;
  }

  /** The id of a round that waits for this gateway. */
  wantedFrom(gateway: string, address: string): string | undefined {
    for (const [id, { gateways, answers }] of this.#rounds) {
      const run = this.#gatewayContacts.at(gateway, address)?.report?.body.run ?? '';
      if (gateways.has(gateway) && !answers.get(gateway)?.has(run)) return id;
    }
    return undefined;
  }

  take(gateway: string, text: string): Problem | null {
    const inventory = parseWithSchema(INVENTORY, text);
    if (inventory === null) return badRequest(`expected an inventory of at most ${MAX_VMS} VMs`);
    const round = this.#rounds.get(inventory.id);
    if (!round?.gateways.has(gateway)) return null;
    const answers = round.answers.get(gateway) ?? new Map<string, string>();
    const isKnown = this.#runsOf(gateway).includes(inventory.run);
    if (!isKnown || answers.has(inventory.run)) return null;
    round.vms.add(gateway, inventory);
    round.answers.set(gateway, answers.set(inventory.run, inventory.problem));
    return null;
  }

  /** Adds to `vms` what the gateways list. Returns the gateways without a complete list. */
  async collect(gateways: ReadonlySet<string>, vms: ListedVms): Promise<ListFailure[]> {
    const [id, answers] = [randomUUID(), new Map<string, Map<string, string>>()];
    const hasAnswered = (name: string) => {
      const runs = this.#runsOf(name);
      return runs.length > 0 && runs.every((run) => answers.get(name)?.has(run));
    };
    const deadline = this.#clock.now() + ROUND_MS;
    this.#rounds.set(id, { gateways, answers, vms });
    await new Promise<void>((resolve) => {
      const stop = this.#clock.every(CHECK_MS, () => {
        if (this.#feed.isLive && this.#clock.now() < deadline && ![...gateways].every(hasAnswered)) return;
        stop();
        resolve();
      });
    });
    this.#rounds.delete(id);
    return [...gateways].flatMap((name): ListFailure | [] => {
      if (!hasAnswered(name)) return { name, problem: null };
      const problem = [...(answers.get(name)?.values() ?? [])].find((one) => one !== '');
      return problem ? { name, problem } : [];
    });
  }

  /** The processes that use a gateway's name. Several hypervisors may share its file, and each has VMs of its own. */
  #runsOf(gateway: string): string[] {
    const endpoints = this.#gatewayContacts.endpoints.get(gateway) ?? [];
    return endpoints
      .filter(({ lastSeenAt }) => this.#gatewayContacts.isRecent(lastSeenAt))
      .map(({ report }) => report?.body.run ?? '');
  }
}
