import { isDeepStrictEqual } from 'node:util';
import { type NodeId, voters } from '@metad/raft-core';
import type { KeyPair } from '../invitations/key-pair.ts';
import { hasKey, signVoterList, type VoterList } from '../invitations/voter-list.ts';
import type { Node } from '../node/consensus/node.ts';
import { INVITATION_SETTING } from './invitations.ts';
import { type ReplicatedState, write } from './replicated-state.ts';
import { addVoterList, type VoterLists } from './voter-lists.ts';

export interface VoterListKeeperOptions {
  readonly node: Pick<Node, 'id' | 'state' | 'status'>;
  readonly state: ReplicatedState;
  readonly voterLists: Pick<VoterLists, 'last'>;
  readonly key: KeyPair | null;
  readonly keyOf: (member: NodeId) => string | undefined;
  readonly clusterId: () => string | null;
}

/**
 * Writes a new voter list when the voters, their addresses or their keys differ from the last list. It begins with the
 * cluster's first invitation.
 */
export class VoterListKeeper {
  readonly #options: VoterListKeeperOptions;
  /** For each membership change in progress, the members that are about to become voters. */
  readonly #announced = new Set<readonly NodeId[]>();
  #writing: Promise<unknown> | null = null;

  constructor(options: VoterListKeeperOptions) {
    this.#options = options;
  }

  /** Starts to write the next voter list, if one is due. After a failure, the next call tries again. */
  check(): void {
    const { node, state, key } = this.#options;
    const next = this.#writing === null ? this.#findNext() : null;
    if (next === null || key === null) return;
    this.#writing = write(state, addVoterList(signVoterList(next, key)), `node ${node.id}`).finally(() => {
      this.#writing = null;
    });
  }

  /** Like `check`, but waits for the write. */
  async update(): Promise<void> {
    await this.#writing;
    this.check();
    await this.#writing;
  }

  /**
   * Puts new voters into the voter list, then executes the membership change. The order matters: the change may remove
   * all voters that could sign the list.
   */
  async announcing<T>(added: readonly NodeId[], change: () => Promise<T>): Promise<T> {
    this.#announced.add(added);
    await this.update();
    return await change().finally(() => this.#announced.delete(added));
  }

  /** Returns the next voter list, if one is due and this node is to sign it. */
  #findNext(): VoterList | null {
    const { node, state, voterLists, key, clusterId } = this.#options;
    const { leader, role, caughtUp } = node.state;
    const cluster = clusterId();
    if (!caughtUp || role === 'learner' || cluster === null) return null;
    const { last } = voterLists;
    const leads = leader === node.id;
    if (last === undefined && !(leads && state.read((view) => view.settings(INVITATION_SETTING).length > 0)))
      return null;
    const wanted = this.#listVoters(last);
    if (wanted.length === 0 || isDeepStrictEqual(wanted, last?.voters)) return null;
    const alreadyTrusted = wanted.filter((voter) => last !== undefined && hasKey(last, voter.key));
    // The leader signs, unless only others have a key that learners trust. If no voter has such a key, the leader
    // begins a new chain.
    const isLeadersTurn = alreadyTrusted.length === 0 || alreadyTrusted.some(({ id }) => id === leader);
    const isThisNodeSigner = isLeadersTurn ? leads : hasKey({ voters: alreadyTrusted }, key?.publicKey);
    return isThisNodeSigner ? { cluster, serial: (last?.serial ?? 0) + 1, voters: wanted } : null;
  }

  /**
   * Returns the voters for the next list. It leaves out a voter whose key is not known yet. A voter that is being
   * removed is included until its removal is applied.
   */
  #listVoters(last: VoterList | undefined): VoterList['voters'] {
    const { node, state, key, keyOf } = this.#options;
    const memberships = [state.membership().membership, node.status().membership.membership];
    const ids = new Set([...memberships.flatMap((one) => [...voters(one)]), ...[...this.#announced].flat()]);
    return [...ids]
      .sort((a, b) => a - b)
      .flatMap((id) => {
        const addr = memberships.findLast(({ nodes }) => nodes.has(id))?.nodes.get(id)?.addr;
        const currentKey = id === node.id ? key?.publicKey : keyOf(id);
        const voterKey = currentKey ?? last?.voters.find((voter) => voter.id === id)?.key;
        return addr === undefined || voterKey === undefined ? [] : [{ id, addr, key: voterKey }];
      });
  }
}
