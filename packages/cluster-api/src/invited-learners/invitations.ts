import type { Setting } from '@metad/kv-store';
import { readInvitationUses, readRejoinRecord, type SettingsReader } from '@metad/kv-store/internal';
import type { Invitation } from '@metad/metad-api/client';
import type { Membership } from '@metad/raft-core';
import { invitationIdOf, learnerIdOf } from '../invitations/key-pair.ts';
import { invitedNodes } from '../node/consensus/members.ts';
import type { LearnerProof } from '../peers/wire/call.ts';

// Invitations as the state stores them, and the rules that decide whether a learner may join.

/** The prefix of an invitation's setting key. The id of the invitation follows. */
export const INVITATION_SETTING = 'invitation/';

/** The limit is the largest number that was tested; see docs/operations/learners.md. */
export const MAX_INVITED_LEARNERS = 100;

/**
 * An invitation in the state. It stays there as long as one of its learners is a member, because it defines that
 * learner's rights. Null means no limit.
 */
export interface StoredInvitation {
  /** The invitation's public key. The private key is only in the string that the operator gets. */
  readonly key: string;
  readonly author: string;
  /** In ms since 1970. */
  readonly createdAt: number;
  readonly expiresAt: number | null;
  /** How many learners may join. */
  readonly uses: number | null;
  /** How long one of its learners may be absent before the leader removes it. */
  readonly removeAfterMs: number | null;
  /** Whether its learners may pass on guests' reports. */
  readonly reports: boolean;
  /** Whether its learners may pass on requests for identity tokens. */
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
  return uses !== null && readInvitationUses(stored, invitationIdOf(key)) >= uses ? 'used' : 'valid';
}

/**
 * The state of the cluster on which a join request is decided. `membership` is the membership that `stored` has
 * applied.
 */
export interface JoinContext {
  readonly stored: SettingsReader;
  readonly membership: Membership;
  /** The cluster's time. */
  readonly now: number;
  /** The lowest feature level that a member must know. */
  readonly level: number;
}

export type JoinDecision =
  | { readonly type: 'member' }
  | { readonly type: 'joins'; readonly invitation: string }
  /** `reason` is for the operator of the learner. */
  | { readonly type: 'refused'; readonly reason: string };

/** Decides whether a learner that has proved its keys is a member already, may join, or is refused. */
export function decideJoin(proof: LearnerProof, context: JoinContext): JoinDecision {
  const { membership, level } = context;
  if (proof.level < level)
    return refuse(
      `this release is too old: it supports feature levels up to ${proof.level}, and the cluster is at level ${level}; start the release that the voters run`,
    );
  const node = learnerIdOf(proof.key);
  const record = membership.nodes.get(node);
  if (record?.invitation !== undefined && record.instance === proof.key) return { type: 'member' };
  if (record !== undefined)
    return refuse(
      `another member has the id ${node}; start with an empty data_dir, so that this node generates a new id`,
    );
  const decision = decideNewLearner(proof, context);
  if (decision.type === 'refused' || invitedNodes(membership).size < MAX_INVITED_LEARNERS) return decision;
  return refuse(
    `the cluster has reached its limit of ${MAX_INVITED_LEARNERS} invited learners; remove those that metadctl status shows as absent`,
  );
}

/**
 * Decides about a learner that is not a member: first by its rejoin record, then by the invitation that it shows. The
 * rejoin record identifies the invitation by which this key joined before. An empty `invitationKey` means that the
 * learner shows no invitation.
 */
function decideNewLearner({ key, invitationKey }: LearnerProof, { stored, now }: JoinContext): JoinDecision {
  const rejoinRecord = readRejoinRecord(stored, learnerIdOf(key));
  const earlierInvitation =
    rejoinRecord?.key === key ? readInvitation(stored, rejoinRecord.invitation) : null;
  if (earlierInvitation !== null) {
    const state = stateOf(stored, earlierInvitation, now);
    // A learner that returns does not count as another use.
    if (state === 'valid' || state === 'used')
      return { type: 'joins', invitation: invitationIdOf(earlierInvitation.key) };
    if (invitationKey === '')
      return refuse(
        `this node left the cluster or was removed for being absent for too long, and its invitation ${ENDS[state]}; ${ADVICE}`,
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
const ADVICE = 'create a new invitation with metadctl member invite, and start this node with it';

function refuse(reason: string): JoinDecision {
  return { type: 'refused', reason };
}
