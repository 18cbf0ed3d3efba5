import type { NodeMutant } from './mutant.ts';

const CORE = '../../../raft-core/src';

/** Each removes one defense against slow disks, links or processes. */
export const SLOWNESS_MUTANTS: readonly NodeMutant[] = [
  {
    name: 'late-votes-ignored',
    story: 'A candidate discards its election at the timeout, before a slow voter has synced its vote.',
    file: `${CORE}/candidate.ts`,
    edits: [{ from: 'openElection: openElectionOf(state),', to: 'openElection: null,' }],
    seed: 20,
  },
  {
    name: 'timeout-during-own-vote',
    story: 'A node starts the next election while its disk still syncs the vote of the last one.',
    file: `${CORE}/follower.ts`,
    edits: [{ from: 'if (isSyncingVote(state)) return;', to: '' }],
    seed: 3,
  },
  {
    name: 'rivals-depose-winner',
    story: 'Two candidates with slow disks start the next term before the deciding vote arrives.',
    file: `${CORE}/raft.ts`,
    edits: [{ from: 'if (isSyncingVote(state)) awaitSlowVoters(state);', to: '' }],
    seed: 10,
  },
  {
    name: 'silent-during-slow-sync',
    story: 'Heartbeats and their responses wait for each sync, so no leader lasts.',
    file: 'consensus/node.ts',
    edits: [{ from: 'this.#driver.sendDuringSync();', to: '' }],
    seed: 5,
  },
  {
    name: 'heartbeats-behind-bulk',
    story: 'Entries are written to the link at once, and heartbeats wait behind them.',
    file: '../peers/pacing.ts',
    edits: [{ from: 'return isBulkMessage(frame.messages[0]);', to: 'return false;' }],
    seed: 13,
  },
  {
    name: 'slow-leader-stays',
    story: 'A slow leader never transfers the leadership.',
    file: 'slowness/slowness-watch.ts',
    edits: [{ from: 'if (decision === null) return;', to: 'return;' }],
    seed: 4,
  },
  {
    name: 'slow-node-campaigns-first',
    story: 'A slow voter starts an election as early as the healthy ones.',
    file: 'consensus/peer-events.ts',
    edits: [{ from: 'this.#raft.reportSlowNodes(nodes);', to: '' }],
    seed: 4,
  },
  {
    name: 'distance-overrides-priority',
    story: 'A preferred voter is considered slow because it is far away.',
    file: 'slowness/decisions.ts',
    edits: [{ from: 'return !isExcused && ', to: 'return ' }],
    seed: 24,
  },
];
