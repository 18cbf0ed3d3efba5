import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { StoreError } from '@metad/kv-store';
import { removeDurably, writeDurably } from '@metad/kv-store/internal';
import { assert, type Membership, type NodeId, nodeId } from '@metad/raft-core';
import type { Logger } from 'pino';
import { z } from 'zod';
import type { PeerTransport } from '../../peers/transport.ts';
import { trustedNodes } from '../consensus/members.ts';
import type { Node } from '../consensus/node.ts';
import type { CallRouter } from './call-router.ts';
import { problemOf } from './problem.ts';

/** Time between two requests to the leader, in ticks. */
const RETRY_TICKS = 20;
const IDENTIFY_TIMEOUT_MS = 1_500;

/** The parts of the node, once they are running. */
interface Running {
  readonly node: Node;
  readonly router: Pick<CallRouter, 'execute'>;
  readonly transport: Pick<PeerTransport, 'identify'>;
  readonly self: { readonly current: { readonly cluster: string | null } };
}

/**
 * Records new addresses of members from an operator. Asks the leader to record them until the membership contains them.
 */
export class MovedMembers {
  /** The last address that an operator has given for each member, even if it is the recorded one. */
  readonly given: Map<NodeId, string>;
  readonly #addresses: NewAddresses;
  readonly #logger: Logger;
  #running: Running | null = null;
  #isAsking = false;

  /** Reads the addresses that an earlier process has saved. Throws a StoreError if the file can't be read. */
  constructor(dataDir: string, logger: Logger) {
    this.#addresses = new NewAddresses(dataDir);
    this.given = new Map(this.#addresses.pending);
    this.#logger = logger;
  }

  /** See {@link NewAddresses.locate}. */
  locate(node: NodeId, recorded: string): string {
    return this.#addresses.locate(node, recorded);
  }

  start(running: Running): void {
    const { node } = running;
    this.#running = running;
    node.onMembership(() => this.#removeRecorded(node));
    this.#removeRecorded(node);
    void this.#askLeader(running);
  }

  /** Whether this node's membership is the one at this log index. The term does not matter, as there may be no leader. */
  isAt(index: number): boolean {
    return this.#running?.node.status().membership.logId.index === index;
  }

  /** Returns the members that still run at their recorded addresses, and not at these new ones, each with a message. */
  async findUnmoved(addresses: ReadonlyMap<NodeId, string>): Promise<ReadonlyMap<NodeId, string>> {
    assert(this.#running !== null, 'requests come only while the node is running');
    const { node, transport, self } = this.#running;
    const members = trustedNodes(node.status().membership.membership);
    const unmoved = new Map<NodeId, string>();
    const identify = async (addr: string) => {
      const outcome = await transport.identify(addr, IDENTIFY_TIMEOUT_MS);
      return outcome.type === 'identified' ? outcome.identity : null;
    };
    const check = async ([id, addr]: [NodeId, string]) => {
      const recorded = members.get(id)?.addr ?? addr;
      const member = recorded === addr ? null : await identify(recorded);
      if (member?.node !== id || member.cluster !== self.current.cluster) return;
      // One process may respond at both addresses.
      if ((await identify(addr))?.run === member.run) return;
      unmoved.set(
        id,
        `node ${id} is still running at ${recorded}, so it was not moved to ${addr}. To move the node, stop it at ${recorded} first. ` +
          'If the other process is a copy, stop the copy and delete its data directory',
      );
    };
    await Promise.all([...addresses].map(check));
    return unmoved;
  }

  /**
   * Records new addresses. If one of the nodes is not a member with an address, returns its id and accepts none of
   * them.
   */
  accept(addresses: ReadonlyMap<NodeId, string>): NodeId | null {
    assert(this.#running !== null, 'requests come only while the node is running');
    const { membership } = this.#running.node.status().membership;
    for (const id of addresses.keys()) if (!trustedNodes(membership).has(id)) return id;
    this.#addresses.add(addresses, membership);
    for (const [id, addr] of addresses) this.given.set(id, addr);
    this.#logger.info({ addresses: Object.fromEntries(addresses) }, 'received new addresses of members');
    void this.#askLeader(this.#running);
    return null;
  }

  #removeRecorded(node: Node): void {
    try {
      this.#addresses.removeRecorded(node.status().committedMembership.membership);
    } catch (err) {
      // For example, the disk is full. The file keeps more than needed until the next change or start.
      this.#logger.warn(
        { err },
        'the new addresses of members are recorded in the membership, but could not be removed from new-addresses.json',
      );
    }
  }

  /** Cancels the moves of members that are back at their recorded addresses. Their next restart would complete the moves. */
  async #cancelUnmoved(): Promise<void> {
    const checked = this.#addresses.pending;
    for (const [id, reason] of await this.findUnmoved(checked)) {
      if (this.given.get(id) !== checked.get(id)) continue;
      this.given.delete(id);
      this.#logger.warn(reason);
      this.#addresses.remove(id);
    }
  }

  /** Sends one request at a time. Several nodes may ask for the same change; that does no harm. */
  async #askLeader({ node, router }: Running): Promise<void> {
    if (this.#isAsking) return;
    this.#isAsking = true;
    const addresses = this.#addresses;
    for (let logged = ''; addresses.pending.size > 0 && !node.isStopped;) {
      const { term, membership } = node.status();
      const basedOn = { term, index: membership.logId.index };
      const outcome = await router.execute({ type: 'moveMembers', addresses: addresses.pending, basedOn });
      const answer = outcome.type === 'done' ? 'done' : problemOf(outcome).message;
      if (answer !== logged)
        this.#logger.info({ answer }, 'asked the leader to record the new addresses of members');
      logged = answer;
      await node.until(() => addresses.pending.size === 0, RETRY_TICKS);
      await this.#cancelUnmoved().catch((err: unknown) =>
        this.#logger.warn({ err }, `a canceled move could not be removed from ${FILE}`),
      );
    }
    this.#isAsking = false;
  }
}

const FILE = 'new-addresses.json';

const CONTENT = z.object({
  format: z.literal(1),
  moves: z.array(z.object({ node: z.int().min(1).transform(nodeId), from: z.string(), to: z.string() })),
});

/** A member's new address, `to`. The entry is valid as long as the membership still records the old address, `from`. */
type Move = z.output<typeof CONTENT>['moves'][number];

/**
 * New addresses of members, as given by an operator. If all nodes have moved, they can't elect a leader, so no leader
 * can correct the membership. Until one can, the nodes dial these addresses. They are kept in the data directory.
 */
export class NewAddresses {
  readonly #file: string;
  #moves: readonly Move[];

  /** Throws a StoreError if the file is damaged. */
  constructor(dataDir: string) {
    this.#file = join(dataDir, FILE);
    this.#moves = existsSync(this.#file) ? read(this.#file) : [];
  }

  /** The addresses that the membership does not contain yet. */
  get pending(): ReadonlyMap<NodeId, string> {
    return new Map(this.#moves.map(({ node, to }) => [node, to]));
  }

  /** Returns the address to dial for a member whose recorded address is `recorded`. */
  locate(node: NodeId, recorded: string): string {
    return this.#moves.find((move) => move.node === node && move.from === recorded)?.to ?? recorded;
  }

  /** Saves new addresses, and replaces earlier ones of the same members. */
  add(addresses: ReadonlyMap<NodeId, string>, { nodes }: Membership): void {
    const others = this.#moves.filter(({ node }) => !addresses.has(node));
    const added = [...addresses].map(([node, to]) => ({ node, from: nodes.get(node)?.addr ?? to, to }));
    this.#save([...others, ...added.filter(({ from, to }) => from !== to)]);
  }

  remove(member: NodeId): void {
    this.#save(this.#moves.filter(({ node }) => node !== member));
  }

  /**
   * Removes each entry whose member no longer has the address `from` in the committed membership. The membership is
   * then more recent than the entry.
   */
  removeRecorded({ nodes }: Membership): void {
    const stillPending = this.#moves.filter(({ node, from }) => nodes.get(node)?.addr === from);
    if (stillPending.length < this.#moves.length) this.#save(stillPending);
  }

  #save(moves: readonly Move[]): void {
    this.#moves = moves;
    if (moves.length === 0) removeDurably(this.#file);
    else writeDurably(this.#file, `${JSON.stringify({ format: 1, moves })}\n`);
  }
}

function read(file: string): readonly Move[] {
  try {
    return CONTENT.parse(JSON.parse(readFileSync(file, 'utf8'))).moves;
  } catch (cause) {
    const advice =
      'remove the file, and give this node the new addresses of the members again (metadctl member move)';
    throw new StoreError('damaged', `${file} can't be read: ${advice}`, { cause });
  }
}
