import type { Setting } from '@metad/kv-store';
import { readPass, readUses, type SettingsReader } from '@metad/kv-store/internal';
import type { Invitation } from '@metad/metad-api/client';
import type { Membership } from '@metad/raft-core';
import { invitationIdOf, learnerIdOf } from '../../invitations/key-pair.ts';
import type { LearnerClaim } from '../../peers/wire/call.ts';
import { invitedNodes } from '../consensus/members.ts';

/** Followed by the id of an invitation. */
export const INVITATION_SETTING = 'invitation/';

/** The most that was tried; see docs/operations/learners.md. */
export const MAX_INVITED_LEARNERS = 100;

/** An invitation in the state. It stays there as long as one of its learners is a member. Null means no limit. */
export interface StoredInvitation {
  /** Its public key. */
  readonly key: string;
  readonly author: string;
  /** In ms since 1970. */
  readonly createdAt: number;
  readonly expiresAt: number | null;
  readonly uses: number | null;
  readonly removeAfterMs: number | null;
  readonly reports: boolean;
  readonly tokens: boolean;
  readonly isRevoked: boolean;
}

export function settingOfInvitation(invitation: StoredInvitation): Setting {
  return [`${INVITATION_SETTING}${invitationIdOf(invitation.key)}`, JSON.stringify(invitation)];
}

export function readInvitation(stored: SettingsReader, id: string | undefined): StoredInvitation | null {
  return JSON.parse(stored.setting(`${INVITATION_SETTING}${id}`) ?? 'null');
}

export function stateOf(
  stored: SettingsReader,
  invitation: StoredInvitation,
  now: number,
): Invitation['state'] {
  const { key, isRevoked, expiresAt, uses } = invitation;
  if (isRevoked) return 'revoked';
  if (expiresAt !== null && expiresAt <= now) return 'expired';
  return uses !== null && readUses(stored, invitationIdOf(key)) >= uses ? 'used' : 'valid';
}

/** What decides about a claim. `membership` is the one that `stored` has applied. */
export interface Circumstances {
  readonly stored: SettingsReader;
  readonly membership: Membership;
  /** The cluster's time. */
  readonly now: number;
  /** The lowest feature level that a member must know. */
  readonly level: number;
}

export type Judgement =
  | { readonly type: 'member' }
  | { readonly type: 'joins'; readonly invitation: string }
  /** `reason` is for the operator of the learner. */
  | { readonly type: 'refused'; readonly reason: string };

export function judgeClaim(claim: LearnerClaim, circumstances: Circumstances): Judgement {
  const { membership, level } = circumstances;
  if (claim.level < level)
    return refuse(
      `this release is too old: it knows feature levels up to ${claim.level}, and the cluster is at level ${level}; start the release that the voters run`,
    );
  const node = learnerIdOf(claim.key);
  const record = membership.nodes.get(node);
  if (record?.invitation !== undefined && record.instance === claim.key) return { type: 'member' };
  if (record !== undefined) return refuse(`another member has the id ${node}; start with an empty data_dir`);
  const judgement = judgeNewcomer(claim, circumstances);
  if (judgement.type === 'refused' || invitedNodes(membership).size < MAX_INVITED_LEARNERS) return judgement;
  return refuse(
    `the cluster has its limit of ${MAX_INVITED_LEARNERS} invited learners; remove those that metadctl status shows as absent`,
  );
}

function judgeNewcomer({ key, invitationKey }: LearnerClaim, { stored, now }: Circumstances): Judgement {
  const pass = readPass(stored, learnerIdOf(key));
  const first = pass?.key === key ? readInvitation(stored, pass.invitation) : null;
  if (first !== null) {
    const state = stateOf(stored, first, now);
    // A return uses nothing up.
    if (state === 'valid' || state === 'used')
      return { type: 'joins', invitation: invitationIdOf(first.key) };
    if (invitationKey === '')
      return refuse(
        `this node has left or was absent for too long, and its invitation ${ENDS[state]}; ${ADVICE}`,
      );
  }
  if (invitationKey === '')
    return refuse(`this node was removed from its cluster, or has never joined it; ${ADVICE}`);
  const id = invitationIdOf(invitationKey);
  const invitation = readInvitation(stored, id);
  if (invitation?.key !== invitationKey)
    return refuse(`the cluster does not know the invitation ${id}; ${ADVICE}`);
  const state = stateOf(stored, invitation, now);
  return state === 'valid'
    ? { type: 'joins', invitation: id }
    : refuse(`the invitation ${id} ${ENDS[state]}; ${ADVICE}`);
}

const ENDS = { used: 'is used up', expired: 'has expired', revoked: 'was revoked' };
const ADVICE = 'make a new invitation with metadctl member invite, and start this node with it';

function refuse(reason: string): Judgement {
  return { type: 'refused', reason };
}
