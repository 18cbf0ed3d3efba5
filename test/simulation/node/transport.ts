import type { LogId, Message, NodeId, NodeRecord } from '@metad/raft-core';
import { isExpectedInstance } from '../../../packages/cluster-api/src/peers/handshake/handshake.ts';
import type {
  PeerIdentity,
  RefusedPeer,
} from '../../../packages/cluster-api/src/peers/handshake/peer-identity.ts';
import type {
  IdentifyOutcome,
  PeerHandlers,
  PeerTransport,
  SpeedHandlers,
} from '../../../packages/cluster-api/src/peers/transport.ts';
import type { Call, CallOutcome } from '../../../packages/cluster-api/src/peers/wire/call.ts';
import type { ComparisonFrame } from '../../../packages/cluster-api/src/peers/wire/comparison-frame.ts';
import type { DigestMark } from '../../../packages/cluster-api/src/peers/wire/frame.ts';
import { Connection, type ConnectionHandlers } from './connection.ts';
import type { VirtualProcess } from './virtual-process.ts';

const DIAL_TIMEOUT_MS = 1000;
const REDIAL_MS = { min: 50, max: 800 };
const PING_MS = 1000;
/** How long the connections with a removed member stay open. */
const LINGER_MS = 1000;

export interface TransportOptions {
  readonly process: VirtualProcess;
  readonly self: NodeId;
  readonly handlers: Pick<
    Required<PeerHandlers>,
    | 'identity'
    | 'admit'
    | 'receive'
    | 'call'
    | 'snapshot'
    | 'disk'
    | 'digests'
    | 'comparison'
    | 'notMember'
    | 'unreachable'
  > & { down(peer: NodeId): void };
  /** Finds the machine at an address, and the transport of its process, if one runs. */
  readonly locate: (addr: string) => { readonly id: NodeId; readonly transport: VirtualTransport | null };
  readonly speed: () => SpeedHandlers;
  readonly onSend: (message: Message) => void;
}

/**
 * Keeps the promises of `PeerTransport` on the simulated network. As with TCP, each node dials every other member, so
 * two nodes have two connections, and use the one that they have dialled.
 */
export class VirtualTransport implements Omit<PeerTransport, 'stop'> {
  readonly #options: TransportOptions;
  readonly #dialled = new Map<NodeId, Connection>();
  readonly #accepted = new Map<NodeId, Connection>();
  readonly #dialling = new Set<NodeId>();
  readonly #sentTickets = new Set<number>();
  readonly #arrivedTickets = new Set<string>();
  #members: ReadonlyMap<NodeId, NodeRecord> = new Map();

  constructor(options: TransportOptions) {
    this.#options = options;
    options.process.every(PING_MS, () => {
      for (const connection of this.connections) connection.ping();
    });
  }

  get connections(): Connection[] {
    return [...this.#dialled.values(), ...this.#accepted.values()];
  }

  setPeers(members: ReadonlyMap<NodeId, NodeRecord>, membership: LogId): void {
    this.#members = members;
    // Later, because the caller is inside the consensus loop.
    const closeAfter = (ms: number, connection: Connection, holds: () => boolean) =>
      this.#options.process.after(ms, () => holds() && connection.destroy('the peer is not a member'));
    for (const connection of this.connections) {
      const record = members.get(connection.peer.node);
      if (record === undefined && members.size > 0)
        closeAfter(LINGER_MS, connection, () => !this.#members.has(connection.peer.node));
      else if (!isExpectedInstance(connection.peer, { instance: record?.instance, membership }))
        closeAfter(0, connection, () => true);
    }
    for (const peer of members.keys()) void this.#keepDialling(peer);
  }

  send(messages: readonly Message[]): void {
    const { process, handlers, onSend } = this.#options;
    for (const message of messages) onSend(message);
    for (const [to, batch] of Map.groupBy(messages, ({ to }) => to)) {
      const connection = this.snapshotChannel(to);
      if (connection === null) queueMicrotask(() => handlers.unreachable(to));
      else connection.sendMessages(batch);
      process.mayCrash('a send');
    }
  }

  sendWritableBytes(writableBytes: number): void {
    for (const peer of this.#members.keys())
      this.snapshotChannel(peer)?.write({ type: 'disk', writableBytes });
  }

  sendDigests(marks: readonly DigestMark[]): void {
    for (const peer of this.#members.keys()) this.snapshotChannel(peer)?.write({ type: 'digests', marks });
  }

  sendComparison(to: NodeId, frame: ComparisonFrame): void {
    this.snapshotChannel(to)?.sendComparison(frame);
  }

  call(to: NodeId, call: Call, timeoutMs: number): Promise<CallOutcome> {
    const { process } = this.#options;
    const connection = this.snapshotChannel(to);
    if (connection === null)
      return Promise.resolve({ type: 'refused', error: { type: 'noLink', message: 'no link' } });
    const ticket = call.type === 'propose' ? call.ticket : undefined;
    process.note(
      () =>
        `→ n${to} call ${call.type}${ticket ? ` with ticket ${ticket.serial} of term ${ticket.term}` : ''}`,
    );
    if (ticket !== undefined) {
      process.met(
        this.#sentTickets.has(ticket.serial) ? 'ticket sent again' : 'write forwarded with a ticket',
      );
      this.#sentTickets.add(ticket.serial);
    }
    return connection.call(call, timeoutMs);
  }

  linkedPeer(node: NodeId): PeerIdentity | null {
    return this.snapshotChannel(node)?.peer ?? null;
  }

  snapshotChannel(to: NodeId): Connection | null {
    return this.#dialled.get(to) ?? this.#accepted.get(to) ?? null;
  }

  async identify(addr: string, timeoutMs: number): Promise<IdentifyOutcome> {
    const identity = await this.#ask(addr, timeoutMs, (other) => other.#options.handlers.identity());
    return identity === null ? { type: 'failed', reason: 'no answer' } : { type: 'identified', identity };
  }

  async #keepDialling(peer: NodeId): Promise<void> {
    const { process, self } = this.#options;
    if (peer === self || this.#dialling.has(peer)) return;
    this.#dialling.add(peer);
    for (let pauseMs = REDIAL_MS.min; ; pauseMs = Math.min(2 * pauseMs, REDIAL_MS.max)) {
      await process.sleep(process.world.random.below(pauseMs));
      const record = this.#members.get(peer);
      if (record === undefined || this.#dialled.has(peer)) break;
      await this.#dial(peer, record.addr);
      if (this.#dialled.has(peer)) break;
    }
    this.#dialling.delete(peer);
  }

  async #dial(peer: NodeId, addr: string): Promise<void> {
    const { process, handlers } = this.#options;
    const identity = handlers.identity();
    const answer = await this.#ask(addr, DIAL_TIMEOUT_MS, (other) => other.#accept(process, identity));
    if (answer instanceof Connection) {
      if (handlers.admit(answer.peer, 'dialled').type === 'admitted') this.#open(answer, this.#dialled);
      else answer.destroy('the peer is refused');
    } else if (answer?.without) handlers.notMember(answer.without);
    if (this.snapshotChannel(peer) !== null) return;
    handlers.unreachable(peer);
    handlers.down(peer);
  }

  /** Returns the dialler's end of the new connection. */
  #accept(dialler: VirtualProcess, peer: PeerIdentity): Connection | RefusedPeer {
    const { process, handlers } = this.#options;
    const admission = handlers.admit(peer, 'accepted');
    if (admission.type === 'refused') return admission;
    const self = handlers.identity();
    const [own, theirs] = [new Connection(process, self, peer), new Connection(dialler, peer, self)];
    Connection.join(own, theirs);
    this.#accepted.get(peer.node)?.destroy('the peer has opened a newer one');
    this.#open(own, this.#accepted);
    return theirs;
  }

  #open(connection: Connection, connections: Map<NodeId, Connection>): void {
    const { process, handlers } = this.#options;
    const { peer } = connection;
    connections.set(peer.node, connection);
    process.note(() => `has a connection ${connections === this.#dialled ? 'to' : 'from'} n${peer.node}`);
    const frames: ConnectionHandlers = {
      messages: (messages) => {
        const problem = handlers.receive(messages, peer);
        process.world.check(
          problem === null || !process.isAlive,
          'possible messages',
          () => `from n${peer.node}: ${problem}`,
        );
      },
      call: (call) => {
        this.#countTicket(call);
        return handlers.call(call, peer);
      },
      snapshot: handlers.snapshot,
      digests: (marks, from) => handlers.digests(marks, from),
      disk: handlers.disk,
      speed: this.#options.speed(),
      comparison: handlers.comparison,
      closed: () => {
        connections.delete(peer.node);
        handlers.unreachable(peer.node);
        void this.#keepDialling(peer.node);
      },
    };
    connection.open(frames);
  }

  #countTicket(call: Call): void {
    if (call.type !== 'propose' || call.ticket === undefined) return;
    const name = `${call.ticket.origin}.${call.ticket.serial}`;
    if (this.#arrivedTickets.has(name)) this.#options.process.met('ticket arrived again');
    this.#arrivedTickets.add(name);
  }

  /** One request to an address, and its answer. Resolves to null if no process listens there, or none answers in time. */
  #ask<T>(addr: string, timeoutMs: number, answer: (other: VirtualTransport) => T): Promise<T | null> {
    const { process, self, locate } = this.#options;
    const { network } = process.world;
    const to = locate(addr).id;
    return new Promise((resolve) => {
      let hasArrived = false;
      const reply = (value: T | null) =>
        network.send({ from: to, to: self }, () => process.run(() => resolve(value)));
      process.after(timeoutMs, () => resolve(null));
      network.send({ from: self, to }, () => {
        if (hasArrived) return;
        hasArrived = true;
        const other = locate(addr).transport;
        if (other === null) reply(null);
        else other.#options.process.run(() => reply(answer(other)));
      });
    });
  }
}
