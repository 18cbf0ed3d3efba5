import { Checks } from '../../simulation/checks.ts';
import { CommittedLog } from '../../simulation/invariants/committed-log.ts';
import { everyInvariant } from '../../simulation/invariants/every-invariant.ts';
import type { DiskWrite } from '../../simulation/memory-disk.ts';
import type { Snapshot } from '../../simulation/simulated-store.ts';
import { AssertionError, assert } from '../../src/assert.ts';
import { bootstrapLog } from '../../src/bootstrap.ts';
import { DEFAULT_RAFT_LIMITS, type RaftConfig } from '../../src/config.ts';
import type { Entry } from '../../src/entry.ts';
import type { NodeId } from '../../src/ids.ts';
import { checkStep, checkTick } from '../../src/input-invariants.ts';
import { checkInvariants, checkTransition } from '../../src/invariants.ts';
import type { Membership } from '../../src/membership.ts';
import type { InstallSnapshot, Message, ReadId } from '../../src/message.ts';
import { Raft } from '../../src/raft.ts';
import type { HardState, Ready } from '../../src/ready.ts';
import { checkReady } from '../../src/ready-invariants.ts';
import type { RaftStatus } from '../../src/status.ts';
import { isEmpty, PARTS, type Part, ScenarioNode } from './scenario-node.ts';
import {
  changesText,
  entriesText,
  logIdText,
  messageText,
  nodeText,
  readyText,
  startTexts,
  writeText,
} from './trace.ts';

/** A message in transit. An installSnapshot also has its snapshot. */
export interface InFlight {
  readonly message: Message;
  readonly snapshot: Snapshot | null;
}

/** Receives the lines of the trace. `change`: the state of a node changed. `detail`: everything else. */
export interface TraceSink {
  change(line: string): void;
  detail(line: string): void;
}

/**
 * Whole nodes that do nothing by themselves: a command delivers each message, ticks each clock and writes to
 * each disk. Every input is checked. A node whose assertion fails stops, and the trace shows the reason. A
 * scenario that violates an invariant of the whole cluster fails.
 */
export class ScenarioCluster {
  readonly nodes = new Map<NodeId, ScenarioNode>();
  inFlight: InFlight[] = [];
  /** Blocked directions, as `from>to`. They lose messages that are sent from now on. */
  readonly cut = new Set<string>();
  readonly #limits: typeof DEFAULT_RAFT_LIMITS;
  readonly #trace: TraceSink;
  readonly #committed = new CommittedLog();
  readonly #checks: Checks;

  constructor(limits: Partial<RaftConfig>, trace: TraceSink) {
    this.#limits = { ...DEFAULT_RAFT_LIMITS, ...limits };
    this.#trace = trace;
    this.#checks = new Checks(everyInvariant(this.#committed, this.#limits));
  }

  get running(): ScenarioNode[] {
    return [...this.nodes.values()].filter(({ raft }) => raft !== null);
  }

  node(id: NodeId): ScenarioNode {
    const node = this.nodes.get(id);
    if (node === undefined) throw new Error(`unknown node ${nodeText(id)}`);
    return node;
  }

  /**
   * Members start with the membership as a committed and applied entry 1.1. Standbys start with an empty log.
   */
  form(membership: Membership, standbys: readonly NodeId[]): void {
    const { entries, hardState } = bootstrapLog(membership);
    const ids = [...membership.nodes.keys(), ...standbys];
    for (const id of ids.sort((a, b) => a - b)) {
      this.nodes.set(id, new ScenarioNode(id));
      if (!standbys.includes(id)) this.putDisk(id, { log: entries, hardState });
    }
    this.start([...this.nodes.values()]);
  }

  /** Writes a log to a stopped node's disk. Committed entries are applied, too. */
  putDisk(
    id: NodeId,
    { log, hardState }: { readonly log: readonly Entry[]; readonly hardState: HardState },
  ): void {
    const node = this.node(id);
    this.wipe(node);
    this.#write(node, { snapshot: null, entries: log, hardState, mustSync: true });
    const committed = log.slice(0, hardState.committed);
    node.store.apply(committed);
    node.store.checkpoint();
    for (const entry of committed) this.#committed.add(entry, hardState.term);
  }

  start(nodes: readonly ScenarioNode[]): void {
    for (const line of startTexts(nodes.map((node) => this.#start(node)))) this.#trace.detail(line);
  }

  #start(node: ScenarioNode): RaftStatus {
    if (node.raft !== null) throw new Error(`${nodeText(node.id)} is running`);
    const initial = node.store.initialState();
    this.#checks.started(node, initial);
    node.raft = new Raft(this.#config(node), initial, node.disk);
    node.starts += 1;
    const status = node.raft.status();
    checkInvariants(status);
    return status;
  }

  /**
   * The random numbers of a node are fixed. The election timeout of n1 is the minimum, that of n2 is 1.3
   * times as long, that of n3 1.6 times, and so on. The first number after a start determines the ids of
   * forwarded reads, which are small and start with the node's number.
   */
  #config({ id, starts }: ScenarioNode): RaftConfig {
    let draws = 0;
    const firstReadId = 100 * id + 10 * starts;
    const wait = (((id - 1) * 3) % 10) / 10;
    const random = () => (draws++ === 0 ? firstReadId / 2 ** 52 : wait);
    return { ...this.#limits, id, random };
  }

  /** Loses unsynced data and the current Ready. */
  crash(node: ScenarioNode): void {
    node.raft = null;
    node.turn = null;
    node.received.clear();
    node.store.crash({ loseUnsynced: true });
  }

  /** Crashes the node and gives it an empty disk. Its id stays the same. */
  wipe(node: ScenarioNode): void {
    this.crash(node);
    node.replaceDisk();
  }

  /**
   * Gives a node an input and traces its changes, after `cause` if there is one. Returns undefined if an
   * assertion failed. The node is then down.
   */
  input<T>(
    node: ScenarioNode,
    cause: string | null,
    act: (raft: Raft) => T,
    check?: (before: RaftStatus, after: RaftStatus) => void,
  ): T | undefined {
    const { raft } = node;
    if (raft === null) throw new Error(`${nodeText(node.id)} is down`);
    try {
      const before = raft.status();
      const result = act(raft);
      const after = raft.status();
      checkInvariants(after);
      checkTransition(before, after);
      this.#checks.moved({ node, before, after }, [...this.nodes.values()]);
      check?.(before, after);
      const changes = changesText(before, after);
      if (changes !== '')
        this.#trace.change(cause === null ? `${nodeText(node.id)} ${changes}` : `${cause}: ${changes}`);
      else if (cause !== null) this.#trace.detail(cause);
      return result;
    } catch (error) {
      if (!(error instanceof AssertionError)) throw error;
      if (cause !== null) this.#trace.change(cause);
      this.#trace.change(`${nodeText(node.id)} stops: ${error.message}`);
      this.crash(node);
      return undefined;
    }
  }

  tick(node: ScenarioNode): void {
    this.input(
      node,
      null,
      (raft) => raft.tick(),
      (before, after) => {
        checkTick(before, after);
        this.#checks.ticked(node, after);
      },
    );
  }

  read(node: ScenarioNode, id: ReadId): void {
    this.#checks.readAsked(node, id);
    this.input(node, null, (raft) => raft.readIndex(id));
  }

  deliver(sent: readonly InFlight[]): void {
    this.inFlight = this.inFlight.filter((one) => !sent.includes(one));
    for (const one of sent) this.#deliverOne(one);
  }

  #deliverOne({ message, snapshot }: InFlight): void {
    const node = this.node(message.to);
    const { from, to, type } = message;
    if (node.raft === null) {
      this.#trace.detail(`${messageText(message, '↛')}: ${nodeText(to)} is down`);
      return;
    }
    if (snapshot !== null) node.received.set(snapshot.meta.last.index, snapshot);
    const check = (before: RaftStatus, after: RaftStatus) => {
      checkStep(before, message, after);
      this.#checks.received(node, message, after);
    };
    this.input(
      node,
      `${nodeText(to)} ← ${nodeText(from)}  ${type}`,
      (raft) => raft.step(message, snapshot?.meta.last),
      check,
    );
  }

  drop(sent: readonly InFlight[]): void {
    this.inFlight = this.inFlight.filter((one) => !sent.includes(one));
    for (const { message } of sent) this.#trace.detail(messageText(message, '↛'));
  }

  takeReady(node: ScenarioNode): Ready | undefined {
    if (node.raft?.hasReady() !== true) return undefined;
    const ready = this.input(node, null, (raft) => {
      const taken = raft.ready();
      checkReady(raft.status(), taken);
      return taken;
    });
    if (ready !== undefined) node.turn = { ready, left: [...PARTS] };
    return ready;
  }

  /** Takes a Ready and traces its parts. */
  showReady(node: ScenarioNode): void {
    if (node.turn !== null) throw new Error(`${nodeText(node.id)} has not advanced its last Ready`);
    const ready = this.takeReady(node);
    if (ready !== undefined) this.#trace.detail(`${nodeText(node.id)} ready: ${readyText(ready)}`);
  }

  /** Handles one part of the current Ready. All earlier parts must be done or empty. */
  doPart(node: ScenarioNode, part: Part): void {
    if (node.turn === null) throw new Error(`${nodeText(node.id)} has no current Ready`);
    const { ready, left } = node.turn;
    for (let next = left[0]; next !== part; next = left[0]) {
      if (next === undefined || !isEmpty(ready, next)) throw new Error(`${part} must come after ${next}`);
      left.shift();
    }
    left.shift();
    this.#do(node, ready, part);
  }

  /** Handles a Ready, or the rest of the current one. Returns whether there was one. */
  maybeTurn(node: ScenarioNode): boolean {
    const { raft } = node;
    if (raft === null || (node.turn === null && this.takeReady(node) === undefined)) return false;
    while (node.turn !== null) {
      const [part] = node.turn.left;
      assert(part !== undefined, 'a Ready must end with its last part');
      this.doPart(node, part);
    }
    return true;
  }

  #do(node: ScenarioNode, ready: Ready, part: Part): void {
    switch (part) {
      case 'early':
        for (const message of ready.early) this.#send(node, message);
        return;
      case 'persist':
        this.#persist(node, ready);
        return;
      case 'send':
        for (const message of ready.messages) this.#send(node, message);
        return;
      case 'apply':
        this.#apply(node, ready);
        return;
      case 'advance':
        node.turn = null;
        this.input(node, null, (raft) => raft.advance(ready));
        return;
    }
  }

  #send(node: ScenarioNode, sent: Message): void {
    this.#checks.sent(node, sent, node.status);
    const inFlight =
      sent.type === 'installSnapshot'
        ? withSnapshot(sent, node.store.takeSnapshot())
        : { message: sent, snapshot: null };
    const { message } = inFlight;
    if (this.cut.has(`${message.from}>${message.to}`)) {
      this.#trace.detail(messageText(message, '↛'));
      return;
    }
    this.#trace.detail(messageText(message));
    this.inFlight.push(inFlight);
  }

  /** Sends the node's state, although its core has not asked for that. */
  sendSnapshot(node: ScenarioNode, to: NodeId): void {
    const { meta: snapshot } = node.store.takeSnapshot();
    this.#send(node, {
      type: 'installSnapshot',
      from: node.id,
      to,
      term: node.status.term,
      snapshot,
      round: 0,
    });
  }

  #persist(node: ScenarioNode, ready: Ready): void {
    const written = writeText(ready, node.disk);
    if (written !== undefined) this.#trace.detail(`${nodeText(node.id)} persists ${written}`);
    this.#write(node, ready);
  }

  #write(node: ScenarioNode, write: DiskWrite): void {
    const { snapshot, entries } = write;
    node.store.persist(write, snapshot === null ? null : (node.received.get(snapshot.last.index) ?? null));
    if (snapshot !== null) this.#checks.installed(node);
    this.#checks.persisted(node, entries);
  }

  #apply(node: ScenarioNode, { committed, reads, droppedReads }: Ready): void {
    const name = nodeText(node.id);
    if (committed.length > 0) this.#trace.detail(`${name} applies ${entriesText(committed)}`);
    node.store.apply(committed);
    // Counts as one write with the entries, so that a crash never loses applied entries.
    node.store.checkpoint();
    this.#checks.applied(node, committed, node.status);
    for (const { id, index } of reads) {
      this.#checks.readIndexed(node, id, index);
      this.#trace.change(`${name} answers read ${id} at ${index}`);
    }
    for (const id of droppedReads) this.#trace.change(`${name} drops read ${id}`);
  }
}

/** The driver sends its newest state, which includes at least the requested entries. */
function withSnapshot(message: InstallSnapshot, snapshot: Snapshot): InFlight {
  const { last } = message.snapshot;
  assert(snapshot.meta.last.index >= last.index, () => `the state must include ${logIdText(last)}`);
  return { message: { ...message, snapshot: snapshot.meta }, snapshot };
}
