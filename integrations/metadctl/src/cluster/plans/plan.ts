import { CommandError, conflict, unavailable } from '../../framework/command-error.ts';
import { DATA_DIR, SETTINGS_DIR } from '../../setup/node-settings.ts';
import { listAddresses, mayHaveQuorum, type NodeFacts, nodeAt, type Survey } from './facts.ts';

// What all planners share. A planner returns a plan, or throws its refusal as a CommandError.

export interface Plan {
  /** What the command would do, in this order, for `--dry-run`. */
  readonly steps: readonly string[];
  /** What it would lose or put at risk, in whole sentences. The operator must agree to each. */
  readonly risks: readonly string[];
}

/** What a command does to a node. */
interface Change {
  /** It writes a new certificate, and checks the settings again before it stops the node. */
  readonly certifies?: boolean;
  /** It neither starts the node nor reloads its settings. */
  readonly leavesProcess?: boolean;
  /** Added to the refusal if the machine was not reached, or has no node. */
  readonly advice?: string;
}

/** Returns the node of a machine that a command is to change, if it has one. Refuses a machine on which that would fail. */
export function changeable(survey: Survey, address: string, change: Change = {}): NodeFacts | undefined {
  const silence = survey.unreached.get(address);
  if (silence !== undefined) throw unavailable(silence + (change.advice ?? ''));
  const node = nodeAt(survey, address);
  if (node === undefined) return undefined;
  if (node.fault !== null && !change.leavesProcess && !(change.certifies && node.needsCertificate)) {
    const remedy = node.needsCertificate ? 'Run metadctl cluster renew' : 'Correct that';
    throw new CommandError(
      `${address}: the node would not start with its settings: ${node.fault}\n${remedy}, and run this command again.`,
    );
  }
  if (!node.hasToken || !node.hasAuthority)
    throw conflict(
      `${address} has a node that does not use the token and the CA in ${survey.keys}. If that directory is an old copy, use the current key directory. ` +
        `If you have rotated the cluster token, write the new token to ${survey.keys}/cluster-token. ` +
        `If you don't need the node, stop it, and move ${SETTINGS_DIR} and its data in ${DATA_DIR} away`,
    );
  return node;
}

export function expectNode(survey: Survey, address: string, change: Change = {}): NodeFacts {
  const node = changeable(survey, address, change);
  if (node === undefined) throw conflict(`${address} has no node${change.advice ?? ''}`);
  return node;
}

/** Like {@link changeable}, for a machine that is to become a voter. */
export function futureVoter(survey: Survey, address: string, advice = ''): NodeFacts | undefined {
  const node = changeable(survey, address, { certifies: true, advice });
  if (node?.isLearner)
    throw conflict(`${address} is an invited learner, which can't vote; choose another machine`);
  return node;
}

const TAKE_BACK = 'see "Retired nodes" (docs/operations/backup-and-restore.md)';

/** Refuses to work on a cluster that a restore has replaced. One retired node is enough, as the restore may have missed others. */
export function refuseReplaced(survey: Survey, cluster: string | undefined): void {
  for (const { address, id, data, successor } of survey.nodes)
    if (successor !== null && data !== null && data.cluster === cluster)
      throw conflict(
        `node ${id} at ${address} is retired: a restore has replaced its cluster with the one at ${successor.voters.join(', ')}. ` +
          `If ${survey.keys} is a copy from before that restore, use the current key directory. To return to the old cluster deliberately, ${TAKE_BACK}`,
      );
}

/**
 * Refuses to start nodes with their current data if that could create a second cluster. Returns the risks that remain.
 */
export function risksOfStarting(nodes: readonly NodeFacts[], survey: Survey): string[] {
  for (const { data } of nodes) refuseReplaced(survey, data?.cluster);
  const risks: string[] = [];
  for (const { address, id, data, isBarred, isEnabled, runs } of nodes) {
    if (isBarred)
      throw conflict(
        `the data at ${address} is quarantined or was retired by a restore, so its node can't start. Specify only the other machines. To give this node new data, run metadctl cluster replace ${id}`,
      );
    if (data === null) continue;
    // A quorum that is only possible is no reason to start a node beside another one.
    const mayWork = survey.nodes.some(
      (one) => one.data?.cluster === data.cluster && mayHaveQuorum(one, survey),
    );
    if (mayWork && runs) continue;
    // Each restore raises the version, so the higher one belongs to the later cluster.
    const rivals = survey.nodes.filter(
      (one) =>
        one.hasToken &&
        one.data !== null &&
        one.data.cluster !== data.cluster &&
        (mayHaveQuorum(one, survey) || (!mayWork && !one.isBarred && one.data.version >= data.version)),
    );
    if (rivals.length > 0)
      throw conflict(
        `node ${id} at ${address} belongs to the cluster ${data.cluster}, but another cluster with the same keys is at ${listAddresses(rivals)}. ` +
          `The two clusters must not both run; to retire one of them, ${TAKE_BACK}`,
      );
    if (!mayWork && !runs && !isEnabled)
      risks.push(
        `The service at ${address} is disabled, possibly by a restore with release 0.7.0. If a restore has replaced its cluster, starting this node could leave you with two running clusters.`,
      );
  }
  return risks;
}
