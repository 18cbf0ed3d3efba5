import type { ContentCommand, StateView } from '@metad/kv-store';
import {
  HOSTS_LEVEL,
  MACS_LEVEL,
  MERGE_LEVEL,
  namesMac,
  namesMerge,
  namesProfile,
  PROFILES_LEVEL,
  REATTACH_LEVEL,
} from '@metad/kv-store/internal';
import { HOST_MEMBERS } from '../../../client/host-members.ts';
import type { Problem } from '../../http/problem.ts';

const TOO_LOW: Problem = {
  reason: 'conflict',
  message: `hosts, ranges and networks need feature level ${HOSTS_LEVEL}: upgrade all nodes, and see metadctl status`,
};

/**
 * Returns a problem if the cluster's feature level (which says which commands all members understand) is too low for
 * hosts, ranges and networks. Without this check, a read would report that no such records exist. The leader refuses
 * such writes in any case.
 */
export function findLevelProblem(view: Pick<StateView, 'featureLevel'>): Problem | null {
  return view.featureLevel() < HOSTS_LEVEL ? TOO_LOW : null;
}

export function levelTooLow({
  feature,
  level,
}: {
  readonly feature: string;
  readonly level: number;
}): Problem {
  const message = `${feature} needs feature level ${level}: upgrade all nodes, and see metadctl status`;
  return { reason: 'conflict', message };
}

const MACS_TOO_LOW: Problem = {
  reason: 'conflict',
  message: `MAC addresses need feature level ${MACS_LEVEL}: upgrade all nodes, and see metadctl status`,
};

/**
 * If a field of `HOST_MEMBERS` requires a feature level above `level`, returns the required level and the feature's
 * name for messages.
 */
function sinceAbove(level: number, member: string) {
  return HOST_MEMBERS.find(([name, { since }]) => name === member && since && since.level > level)?.[1].since;
}

/**
 * Returns a problem if the operations use MAC addresses, profiles or a host field that requires a feature level above
 * `level`.
 */
export function findLaterPart(operations: readonly ContentCommand[], level: number): Problem | null {
  if (level < MACS_LEVEL && operations.some(namesMac)) return MACS_TOO_LOW;
  if (level < PROFILES_LEVEL && operations.some(namesProfile))
    return levelTooLow({ feature: 'a profile', level: PROFILES_LEVEL });
  if (level < REATTACH_LEVEL && operations.some(({ type }) => type === 'reattachHost'))
    return levelTooLow({ feature: 'reattaching a host', level: REATTACH_LEVEL });
  if (level < MERGE_LEVEL && operations.some(namesMerge))
    return levelTooLow({ feature: 'merging boot files', level: MERGE_LEVEL });
  const texts = operations.flatMap((one) => (one.type === 'putHost' && one.texts) || []);
  const [since] = texts.flatMap(([member]) => sinceAbove(level, member) ?? []);
  return since ? levelTooLow(since) : null;
}

/**
 * Leaves out empty `macs`, `profiles`, `merge` and texts if they require a feature level above `level`. No host has
 * them yet, so an empty value changes nothing, and the write must not be refused because of that value.
 */
export function withoutEmptyLaterParts(
  operations: readonly ContentCommand[],
  level: number,
): ContentCommand[] {
  return operations.map((given) => {
    const one =
      level < MERGE_LEVEL && 'merge' in given && !given.merge ? { ...given, merge: undefined } : given;
    if (one.type !== 'putHost') return one;
    const macs = level < MACS_LEVEL && one.macs?.length === 0 ? undefined : one.macs;
    const texts = one.texts?.filter(([member, text]) => text !== '' || !sinceAbove(level, member));
    const profiles = level < PROFILES_LEVEL && one.profiles?.length === 0 ? undefined : one.profiles;
    return { ...one, macs, profiles, texts: texts?.length ? texts : undefined };
  });
}
