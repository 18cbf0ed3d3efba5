import type { Membership } from '@metad/raft-core';
import type { Setting, SettingsReader } from '../../commands/state-content.ts';

// The first join of an invited learner counts as one use of its invitation, and gives the learner a rejoin record. With
// that record it can join again after an absence, without another use. The records and the counts of uses are settings,
// but they create no version. So a group of learners that scales up and down can't push an operator's changes out of
// the history.

/** The setting of a rejoin record is this prefix and the node id. */
export const REJOIN_SETTING = 'learner-pass/';
/** The setting that counts the learners that joined with an invitation is named with this prefix and the invitation's id. */
export const INVITATION_USES_SETTING = 'invitation-uses/';

/** The number of former members whose rejoin records are kept. All releases must use the same value. */
export const MAX_FORMER_RECORDS = 1000;

/**
 * Records that the learner with this public key has joined by an invitation, and that no operator has removed it since.
 */
export interface RejoinRecord {
  readonly key: string;
  readonly invitation: string;
  /** The log index at which the learner first joined, or last left. */
  readonly index: number;
}

export function readRejoinRecord(stored: Pick<SettingsReader, 'setting'>, node: number): RejoinRecord | null {
  return JSON.parse(stored.setting(`${REJOIN_SETTING}${node}`) ?? 'null');
}

export function readInvitationUses(stored: Pick<SettingsReader, 'setting'>, invitation: string): number {
  return Number(stored.setting(`${INVITATION_USES_SETTING}${invitation}`) ?? 0);
}

interface MembershipStep {
  readonly before: Membership;
  readonly after: Membership;
  readonly index: number;
}

/**
 * The rejoin records and counts that a membership entry changes. An entry adds or removes at most one invited learner.
 */
export function rejoinSettingsAfter(
  stored: SettingsReader,
  { before, after, index }: MembershipStep,
): Setting[] {
  const saved = (node: number, record: Omit<RejoinRecord, 'index'>): Setting => [
    `${REJOIN_SETTING}${node}`,
    JSON.stringify({ key: record.key, invitation: record.invitation, index }),
  ];
  // A learner has joined. The `instance` of an invited learner is its public key.
  for (const [node, { instance: key = '', invitation }] of after.nodes) {
    if (invitation === undefined || before.nodes.has(node)) continue;
    const record = readRejoinRecord(stored, node);
    if (record?.key === key && record.invitation === invitation) return [];
    const uses: Setting = [
      `${INVITATION_USES_SETTING}${invitation}`,
      String(readInvitationUses(stored, invitation) + 1),
    ];
    return [saved(node, { key, invitation }), uses];
  }
  // A learner has left. Its record gets the index of this entry, by which the oldest records are found.
  for (const [node, { invitation }] of before.nodes) {
    const record = invitation === undefined || after.nodes.has(node) ? null : readRejoinRecord(stored, node);
    if (record !== null) return [saved(node, record), ...removalsOfOldest(stored, before)];
  }
  return [];
}

/**
 * The settings that remove the records of the learners that left first, so that one more record fits
 * `MAX_FORMER_RECORDS`. An empty value removes a setting.
 */
function removalsOfOldest(stored: SettingsReader, { nodes }: Membership): Setting[] {
  const members = new Set([...nodes.keys()].map((node) => `${REJOIN_SETTING}${node}`));
  return stored
    .settings(REJOIN_SETTING)
    .filter(([name]) => !members.has(name))
    .map(([name, text]) => ({ name, index: (JSON.parse(text) as RejoinRecord).index }))
    .sort((a, b) => b.index - a.index)
    .slice(MAX_FORMER_RECORDS - 1)
    .map(({ name }) => [name, '']);
}
