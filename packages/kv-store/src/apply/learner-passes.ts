import type { Membership } from '@metad/raft-core';
import type { Setting } from '../commands/state-content.ts';
import type { SettingsReader } from './key-set.ts';

/** Followed by a node id. */
export const PASS_SETTING = 'learner-pass/';
/** Followed by the id of an invitation: how many learners have joined by it. */
export const USES_SETTING = 'invitation-uses/';

/** The number of former members whose passes are kept. Part of the format. */
export const MAX_FORMER_PASSES = 1000;

/** Says that a key has joined by an invitation, and that no operator has removed it since. */
export interface LearnerPass {
  readonly key: string;
  readonly invitation: string;
  /** The log index at which the learner first joined, or last left. */
  readonly index: number;
}

export function readPass(stored: Pick<SettingsReader, 'setting'>, node: number): LearnerPass | null {
  return JSON.parse(stored.setting(`${PASS_SETTING}${node}`) ?? 'null');
}

export function readUses(stored: Pick<SettingsReader, 'setting'>, invitation: string): number {
  return Number(stored.setting(`${USES_SETTING}${invitation}`) ?? 0);
}

interface MembershipStep {
  readonly before: Membership;
  readonly after: Membership;
  readonly index: number;
}

/** The settings that change with a membership. It adds or removes at most one invited learner. */
export function passesAfter(stored: SettingsReader, { before, after, index }: MembershipStep): Setting[] {
  const saved = (node: number, pass: Omit<LearnerPass, 'index'>): Setting => [
    `${PASS_SETTING}${node}`,
    JSON.stringify({ key: pass.key, invitation: pass.invitation, index }),
  ];
  for (const [node, { instance: key = '', invitation }] of after.nodes) {
    if (invitation === undefined || before.nodes.has(node)) continue;
    const pass = readPass(stored, node);
    if (pass?.key === key && pass.invitation === invitation) return [];
    const uses: Setting = [`${USES_SETTING}${invitation}`, String(readUses(stored, invitation) + 1)];
    return [saved(node, { key, invitation }), uses];
  }
  for (const [node, { invitation }] of before.nodes) {
    const pass = invitation === undefined || after.nodes.has(node) ? null : readPass(stored, node);
    if (pass !== null) return [saved(node, pass), ...oldestPasses(stored, before)];
  }
  return [];
}

/** Removes the passes of the learners that left first, to make room for one more. */
function oldestPasses(stored: SettingsReader, { nodes }: Membership): Setting[] {
  const members = new Set([...nodes.keys()].map((node) => `${PASS_SETTING}${node}`));
  return stored
    .settings(PASS_SETTING)
    .filter(([name]) => !members.has(name))
    .map(([name, text]) => ({ name, index: (JSON.parse(text) as LearnerPass).index }))
    .sort((a, b) => b.index - a.index)
    .slice(MAX_FORMER_PASSES - 1)
    .map(({ name }) => [name, '']);
}
