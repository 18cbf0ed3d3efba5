import { logIdText, readLogIdText } from '../../peers/handshake/peer-identity.ts';
import type { Node } from '../consensus/node.ts';
import { SavedRefusal } from './saved-refusal.ts';

/** Contains the log id of the last committed membership that the node knew when it learned of its removal. */
const REMOVAL_FILE = 'removed.txt';
/** How often to retry a change of the file that a full disk has prevented. */
const RETRY_MS = 5_000;

/**
 * Makes a trusted node remember its removal across restarts. Otherwise a removed node that restarts while no member is
 * reachable would serve its old data. `LearnerMembership` does the same for an invited learner.
 *
 * The file has no effect once the node knows a later membership. It is therefore harmless if the node was added again
 * under an earlier release, which does not delete the file. A node that a restore has left behind saves nothing,
 * because the restore can be rolled back.
 */
export function rememberRemoval(node: Node, dataDir: string): void {
  const saved = new SavedRefusal(dataDir, REMOVAL_FILE);
  const update = (): void => {
    if (node.isStopped) return;
    const { isRemoved, caughtUp } = node.state;
    try {
      if (isRemoved && !node.isLeftBehind) saved.set(logIdText(node.status().committedMembership.logId));
      else if (caughtUp) saved.set(null);
      saved.save();
    } catch (error) {
      node.fail(error);
    }
  };
  node.onState(update);
  setInterval(update, RETRY_MS).unref();
  const membership = readLogIdText(saved.reason ?? undefined);
  if (membership !== null && node.version > 0) node.peerEvents.notMember(membership);
}
