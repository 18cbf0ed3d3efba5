import type { Logger } from 'pino';
import type { NodeConfig } from '../../config/node-config.ts';
import type { TcpTransport } from '../../peers/tcp-transport.ts';
import { formatAddress, isWildcard } from '../../user-input/address.ts';
import type { MovedMembers } from '../calls/moved-members.ts';
import { trustedNodes } from '../consensus/members.ts';
import type { Node } from '../consensus/node.ts';
import { IdentityError } from './identity.ts';
import { PlaceFile } from './place-file.ts';

const IDENTIFY_TIMEOUT_MS = 2_000;
const RETRY_TICKS = 20;

interface PlaceParts {
  readonly node: Node;
  readonly transport: Pick<TcpTransport, 'identify' | 'reviewLinks'>;
  readonly moved: Pick<MovedMembers, 'given'>;
}

interface OwnPlaceOptions {
  readonly config: NodeConfig;
  readonly advertise: string;
  readonly logger: Logger;
  /** The ids of this data directory and of this process. */
  readonly identity: () => { readonly instance: string; readonly run: string };
}

/**
 * Keeps a copy of a trusted member out of the cluster. A node that starts at another place (see `PlaceFile`) is
 * unconfirmed, and closes each link that it dials. The peer then dials back, at the address that the membership or the
 * operator has given. So the node that a member dials is the real one, however that address is spelled, resolved or
 * forwarded. The operator can also confirm the node directly, with `/moved`.
 *
 * An unconfirmed node is also held: it neither leads nor serves. However, a member that is still at its address may
 * have no running peer. Such a node is no longer held once it has found no other process at that address.
 */
export class OwnPlace {
  readonly file: PlaceFile;
  readonly #parts: PlaceParts;
  readonly #options: OwnPlaceOptions;
  #state: 'confirmed' | 'unconfirmed' | 'held' = 'confirmed';

  /** The fields of `parts` need not exist before `start`. */
  constructor(parts: PlaceParts, options: OwnPlaceOptions) {
    this.file = new PlaceFile(options.config);
    this.#parts = parts;
    this.#options = options;
  }

  get isConfirmed(): boolean {
    return this.#state === 'confirmed';
  }

  get isHeld(): boolean {
    return this.#state === 'held';
  }

  /** Call it before the node and its transport start. Throws a StoreError. */
  start(): void {
    const { node } = this.#parts;
    const { nodes } = node.status().membership.membership;
    const recorded = nodes.get(node.id)?.addr;
    const { advertise, logger } = this.#options;
    const isAsRecorded = recorded === advertise;
    const fail = (error: unknown) => node.halt(error);
    if (recorded === undefined || this.file.isUnchanged || (isAsRecorded && !this.file.isKnown))
      this.file.settle();
    else if (nodes.size > 1) this.#examine(recorded).catch(fail);
    else if (this.file.hasNewAddress && !isAsRecorded) this.#adoptAddress().catch(fail);
    else {
      this.file.settle();
      if (!isAsRecorded)
        logger.warn(
          `new members will look for this node at ${recorded}; if they cannot reach it there, run metadctl member move ${node.id}=${advertise}`,
        );
    }
  }

  /**
   * After a move, the directory at the old place is the copy, although its place is unchanged. A peer's report is only a
   * hint, because the peer's link may be that of an earlier process.
   */
  checkSuccessor(addr: string): void {
    this.#whoIsAt(addr)
      .then((found) => found === 'twin' && !this.isHeld && this.#yieldTo(addr))
      .catch((error: unknown) => this.#parts.node.halt(error));
  }

  /** Call it when a member has dialled this node. */
  confirm(): void {
    if (this.isConfirmed) return;
    const { node, transport } = this.#parts;
    this.#state = 'confirmed';
    node.waitFor(null);
    transport.reviewLinks();
    try {
      this.file.settle();
    } catch (error) {
      node.halt(error);
    }
  }

  async #examine(recorded: string): Promise<void> {
    const { node } = this.#parts;
    const { advertise } = this.#options;
    this.#state = 'held';
    while (!this.isConfirmed && !node.isStopped) {
      const [atRecorded, isMoved] = await Promise.all([this.#whoIsAt(recorded), this.#isMovedHere()]);
      if (this.isConfirmed || node.isStopped) return;
      const isAtAddress = atRecorded === 'self' || recorded === advertise || !this.file.hasNewAddress;
      if (atRecorded === 'twin') this.#yieldTo(recorded);
      else if (isMoved) this.confirm();
      else if (this.file.isCopy) node.waitFor(this.#describe(`another process has run as node ${node.id}`));
      else if (isAtAddress) this.#release(atRecorded === 'self');
      else node.waitFor(this.#describe(`the cluster knows node ${node.id} at ${recorded}`));
      await node.until(() => this.isConfirmed, RETRY_TICKS);
    }
  }

  #yieldTo(addr: string): void {
    const { node } = this.#parts;
    const reason = this.#describe(`node ${node.id} is already running at ${addr}`);
    this.file.markAsCopy();
    // A node that may be leading can't be held again. Its next process finds the mark.
    if (!this.isHeld) throw new IdentityError(reason);
    node.waitFor(reason);
  }

  #release(hasReachedItself: boolean): void {
    const { node } = this.#parts;
    this.#state = 'unconfirmed';
    node.waitFor(null);
    // The peers of a new pod may resolve its name to the old IP address for a while, so it does not wait for them.
    // Reaching itself proves little, because a clone may resolve the name of its original to a loopback address. But
    // without a saved place, the peers may never have been able to dial this node.
    const hasNoPeer = trustedNodes(node.status().membership.membership).size === 1;
    if (hasNoPeer || this.file.mayBeNewPod || (hasReachedItself && !this.file.isKnown)) this.confirm();
  }

  async #isMovedHere(): Promise<boolean> {
    const { node, moved } = this.#parts;
    const given = moved.given.get(node.id);
    if (given === undefined) return false;
    return given === this.#options.advertise || (await this.#whoIsAt(given)) === 'self';
  }

  async #whoIsAt(addr: string): Promise<'self' | 'twin' | null> {
    const { instance, run } = this.#options.identity();
    const outcome = await this.#parts.transport.identify(addr, IDENTIFY_TIMEOUT_MS);
    if (outcome.type === 'failed' || outcome.identity.instance !== instance) return null;
    return outcome.identity.run === run ? 'self' : 'twin';
  }

  #describe(cause: string): string {
    const { id } = this.#parts.node;
    const { listenCluster } = this.#options.config;
    const listen = isWildcard(listenCluster) ? `HOST:${listenCluster.port}` : formatAddress(listenCluster);
    const here = this.file.advertisesOldAddress ? listen : this.#options.advertise;
    return (
      `this node takes no part in the cluster, because ${cause}. If this node is a copy, stop it and delete its data directory. ` +
      `If node ${id} has moved here, stop its other process, and run metadctl member move ${id}=${here} ` +
      '(list all moved nodes in a single command)'
    );
  }

  /** Records the new address of a cluster's only member. The place is saved last, so that a restart tries again. */
  async #adoptAddress(): Promise<void> {
    const { node } = this.#parts;
    const { advertise, logger } = this.#options;
    const change = { type: 'moveNodes', addresses: new Map([[node.id, advertise]]) } as const;
    while (!node.isStopped) {
      if (!(await node.until(() => node.state.caughtUp, RETRY_TICKS))) continue;
      if ((await node.changeMembership(change, RETRY_TICKS)).type !== 'done') continue;
      logger.info({ advertise }, "recorded the new address of the cluster's only member");
      return this.file.settle();
    }
  }
}
