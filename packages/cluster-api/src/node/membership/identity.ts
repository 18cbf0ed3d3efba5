import { randomUUID } from 'node:crypto';
import type { NodeIdentity, Store } from '@metad/kv-store';
import type { FoundingProposal } from '@metad/kv-store/internal';
import { EMPTY_MEMBERSHIP, type Membership, type NodeId } from '@metad/raft-core';
import type { Logger } from 'pino';
import type { NodeConfig, Start } from '../../config/node-config.ts';
import type { ClusterCredentials } from '../../peers/handshake/cluster-credentials.ts';
import type { FoundingView } from '../../peers/handshake/founding-view.ts';
import type { PeerTransport } from '../../peers/transport.ts';
import { trustedNodes } from '../consensus/members.ts';
import type { Node } from '../consensus/node.ts';
import { FoundingLoop } from '../founding/founding-loop.ts';
import { JoinLoop } from './join-loop.ts';

export interface OwnIdentityOptions {
  readonly store: Store;
  readonly config: NodeConfig;
  /** `HOST:PORT` at which other nodes reach this node. */
  readonly advertise: string;
  readonly credentials: ClusterCredentials;
  readonly logger: Logger;
  /** Stops the attempts to bootstrap or join a cluster. */
  readonly signal: AbortSignal;
  /** These are functions because the node and the transport need the identity, and are therefore created later. */
  readonly node: () => Node;
  readonly transport: () => Pick<PeerTransport, 'identify'>;
}

/**
 * The identity of this node: its id, its instance (the id of its data directory) and its cluster. If the node has no
 * cluster yet, it bootstraps one, asks to be added to one, or waits.
 */
export class OwnIdentity {
  readonly #options: OwnIdentityOptions;
  #identity: NodeIdentity;
  /**
   * Created before the first connection, so that this node shows its bootstrap view from the start. Otherwise the other
   * members would conclude that it was started without `--initial_cluster`.
   */
  readonly #loop: FoundingLoop | JoinLoop | null;

  /** Throws an IdentityError when the data directory belongs to another node. */
  constructor(options: OwnIdentityOptions) {
    const { store, config, advertise, logger } = options;
    this.#options = options;
    this.#identity = establishIdentity(store, config);
    const isRemembered = store.log.identity() !== null;
    const founders = foundingMembers(this.#identity, config, { isRemembered, advertise });
    this.#loop = founders === null ? this.#createJoinLoop() : this.#createFoundingLoop(founders);
    const { instance, cluster } = this.#identity;
    const { membership } = store.initialState().memberships.at(-1) ?? { membership: EMPTY_MEMBERSHIP };
    logger.info({ cluster, instance }, describeStart(this.#identity, config.start, founders !== null));
    const ignored = cluster === null ? null : describeIgnoredStart(config.start, membership);
    if (ignored !== null) logger.warn(ignored);
  }

  get current(): NodeIdentity {
    return this.#identity;
  }

  /** This node's view for the other initial members. Null when it is not bootstrapping a cluster. */
  get founding(): FoundingView | null {
    const loop = this.#loop;
    return this.#identity.cluster === null && loop instanceof FoundingLoop ? loop.view : null;
  }

  /** Bootstraps or joins a cluster if this node has none. Call this when the node and its transport are running. */
  start(): void {
    const { cluster, proposal } = this.#identity;
    // The process may have stopped after the decision to bootstrap the cluster, but before it wrote the first log
    // entry.
    if (proposal !== undefined && proposal.cluster === cluster) {
      this.#options.node().bootstrap(proposal.membership);
    }
    if (cluster === null) void this.#loop?.run();
  }

  /**
   * Implements `metadctl member bootstrap`: allows a new cluster without these members. Returns null, or why that is
   * not possible.
   */
  allowFounding(without: readonly NodeId[]): string | null {
    if (this.#identity.cluster !== null) return 'this node already belongs to a cluster';
    if (this.#loop instanceof FoundingLoop) return this.#loop.allow(without);
    return 'this node waits to be added to a cluster; to bootstrap a new cluster instead, start it without --standby and --join';
  }

  /** Joins the cluster of the first member that connects to this node. Does nothing if this node has a cluster. */
  adopt(cluster: string | null): void {
    if (cluster === null || this.#identity.cluster !== null) return;
    const { proposal } = this.#identity;
    if (proposal?.cluster === cluster) this.#found(proposal);
    else if (this.#save({ ...this.#identity, cluster }))
      this.#options.logger.info({ cluster }, 'joined a cluster');
  }

  #createJoinLoop(): JoinLoop | null {
    const { config, advertise, credentials, signal, logger } = this.#options;
    if (config.start.type !== 'join') return null;
    return new JoinLoop({
      members: config.start.members,
      node: config.id,
      addr: advertise,
      token: credentials.token,
      security: credentials,
      isMember: () => this.#identity.cluster !== null,
      signal,
      logger,
    });
  }

  #createFoundingLoop(members: ReadonlyMap<NodeId, string>): FoundingLoop {
    const { config, node, transport, signal } = this.#options;
    return new FoundingLoop({
      identity: this.#identity,
      members,
      isAllowed: config.mayFound || this.#identity.proposal !== undefined,
      newClusterId: randomUUID,
      identify: (addr, timeoutMs) => transport().identify(addr, timeoutMs),
      isEmpty: () => this.#identity.cluster === null && !node().isStopped,
      agree: (proposal) => this.#save({ ...this.#identity, proposal }),
      found: (proposal) => this.#found(proposal),
      onWait: (reason) => node().waitFor(reason),
      signal,
    });
  }

  #found(proposal: FoundingProposal): void {
    const { cluster, membership } = proposal;
    if (!this.#save({ ...this.#identity, cluster, proposal })) return;
    this.#options.logger.info(
      { cluster, members: [...membership.nodes.keys()] },
      'bootstrapping a new cluster',
    );
    this.#options.node().bootstrap(membership);
  }

  /** Returns false when the identity can't be saved. Then the node has stopped with the error. */
  #save(identity: NodeIdentity): boolean {
    try {
      this.#options.store.log.saveIdentity(identity);
    } catch (error) {
      this.#options.node().fail(error);
      return false;
    }
    this.#identity = identity;
    return true;
  }
}

/** The data directory belongs to a different node than the configured one. The message says what to do. */
export class IdentityError extends Error {
  override readonly name = 'IdentityError';
}

/**
 * Returns the identity in the data directory. An empty data directory gets a new instance id. A node that waits to be
 * added saves the identity at once. A node that bootstraps a cluster saves it when the members have agreed.
 */
export function establishIdentity(store: Store, config: NodeConfig): NodeIdentity {
  const savedIdentity = store.log.identity();
  if (savedIdentity === null) {
    const identity = { node: config.id, instance: randomUUID(), cluster: null };
    if (waitsToBeAdded(config.start)) store.log.saveIdentity(identity);
    return identity;
  }
  refuseOtherNode(savedIdentity, config);
  return savedIdentity;
}

export function waitsToBeAdded({ type }: Start): boolean {
  return type === 'standby' || type === 'join' || type === 'invited';
}

export function refuseOtherNode({ node }: NodeIdentity, { dataDir, id }: NodeConfig): void {
  if (node === id) return;
  throw new IdentityError(
    `the data directory ${dataDir} belongs to node ${node}, not to node ${id}; ` +
      `use --id ${node}, or use a different --data_dir for a new node`,
  );
}

/**
 * Returns the members, this node included, of the cluster that this node bootstraps, with their `HOST:PORT`. Returns
 * null if the node has a cluster, or waits to be added to one. `isRemembered` says whether the identity is saved in the
 * data directory. An identity that was saved without a cluster and without a bootstrap proposal belongs to a node that
 * waits.
 */
export function foundingMembers(
  { cluster, proposal }: NodeIdentity,
  { start, id }: NodeConfig,
  { isRemembered, advertise }: { readonly isRemembered: boolean; readonly advertise: string },
): ReadonlyMap<NodeId, string> | null {
  if (cluster !== null || (isRemembered && proposal === undefined)) return null;
  if (start.type === 'initialCluster') return start.members;
  if (proposal === undefined) return new Map([[id, advertise]]);
  return new Map([...proposal.membership.nodes].map(([node, { addr }]) => [node, addr]));
}

export function describeStart({ node, cluster }: NodeIdentity, start: Start, isFounding: boolean): string {
  if (cluster !== null) return `node ${node} continues in its cluster`;
  if (start.type === 'invited') return `node ${node} joins its cluster as an invited learner`;
  return isFounding
    ? `node ${node} has no data and no cluster yet`
    : `node ${node} waits to be added to a cluster`;
}

/** Returns a warning about a setting that has no effect because the node already has a cluster, or null. */
export function describeIgnoredStart(start: Start, membership: Membership): string | null {
  const nodes = trustedNodes(membership);
  if (start.type === 'join')
    return 'the setting join has no effect, because this node already belongs to a cluster';
  if (start.type !== 'initialCluster') return null;
  const memberList = [...nodes].map(([node, { addr }]) => `${node}=${addr}`).join(',');
  const matchesMembership =
    nodes.size === start.members.size &&
    [...start.members].every(([node, addr]) => nodes.get(node)?.addr === addr);
  return matchesMembership
    ? null
    : `initial_cluster has no effect, because this node already belongs to a cluster with the members ${memberList}; ` +
        'if their addresses have changed, run metadctl member move';
}
