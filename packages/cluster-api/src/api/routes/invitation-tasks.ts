import type { Setting } from '@metad/kv-store';
import { INVITATION_USES_SETTING, readInvitationUses, type SettingsReader } from '@metad/kv-store/internal';
import type { Invitation } from '@metad/metad-api/client';
import { badRequest, type Problem, type Result, readExpiry, unavailable } from '@metad/metad-api/internal';
import { formatInvitation } from '../../invitations/invitation-text.ts';
import { invitationIdOf, KeyPair, newSecret } from '../../invitations/key-pair.ts';
import {
  INVITATION_SETTING,
  readInvitation,
  type StoredInvitation,
  settingOfInvitation,
  stateOf,
} from '../../invited-learners/invitations.ts';
import { type ReplicatedState, write } from '../../invited-learners/replicated-state.ts';
import type { VoterLists } from '../../invited-learners/voter-lists.ts';
import { problemOf } from '../../node/calls/problem.ts';
import type { Node } from '../../node/consensus/node.ts';
import { jsonAnswer } from './openraft-json.ts';

// Lists, creates and revokes invitations in the consensus thread. The routes are in api/worker/invitation-routes.ts.

/** What an invitation allows. `expires` is a duration or a date as the operator gave it; null means never. */
type Terms = Pick<StoredInvitation, 'uses' | 'removeAfterMs' | 'reports' | 'tokens'> & {
  readonly expires: string | null;
};

interface Origin {
  readonly author: string;
  /** See `requestKeyOf`. */
  readonly requestKey: string;
}

/** A request about invitations. The route has passed a read barrier. */
export type InvitationTask = { readonly type: 'invitations' } & (
  | { readonly action: 'list' }
  | ({ readonly action: 'make'; readonly terms: Terms } & Origin)
  | ({ readonly action: 'revoke'; readonly id: string } & Origin)
);

export interface InvitationTaskDeps {
  readonly node: Pick<Node, 'until'>;
  readonly replicated: ReplicatedState;
  readonly voterLists: Pick<VoterLists, 'last'>;
  readonly updateVoterList: () => Promise<void>;
  readonly tickMs: number;
}

/** Maximum number of stored invitations. Each request for the list reads all of them. */
const MAX_INVITATIONS = 1000;
/**
 * The number of expired, revoked or used-up invitations without members that are kept, so that a learner can be told
 * why it is refused.
 */
const KEPT_ENDED = 100;
/** How long a new invitation waits for the voter list, which the invitation string contains. */
const VOTER_LIST_WAIT_MS = 5_000;

const CREATED_BEFORE =
  'this request has already created an invitation, whose secret cannot be shown again; to create another one, use a new Idempotency-Key';

export async function runInvitationTask(task: InvitationTask, deps: InvitationTaskDeps): Promise<Result> {
  const { replicated } = deps;
  if (task.action === 'list') return jsonAnswer({ Ok: list(replicated) });
  if (task.action === 'make') return await make(task.terms, task, deps);
  const found = replicated.read((stored) => readInvitation(stored, task.id));
  if (found === null) return { reason: 'notFound', message: `there is no invitation ${task.id}` };
  const revoked = { ...found, isRevoked: true };
  const problem = await store([settingOfInvitation(revoked)], task, replicated);
  return problem ?? jsonAnswer({ Ok: replicated.read((stored) => describe(revoked, stored, replicated)) });
}

async function make({ expires, ...terms }: Terms, origin: Origin, deps: InvitationTaskDeps): Promise<Result> {
  const { node, replicated, tickMs } = deps;
  const createdAt = replicated.now();
  const expiresAt = expires === null ? null : readExpiry(expires, createdAt);
  if (expiresAt !== null && expiresAt <= createdAt)
    return badRequest(`expires: ${JSON.stringify(expires)} is in the past`);
  const existing = list(replicated);
  const dropped = existing
    .filter(({ state, learners }) => state !== 'valid' && learners.length === 0)
    .slice(0, -KEPT_ENDED);
  if (existing.length - dropped.length >= MAX_INVITATIONS)
    return conflict(
      `the cluster has reached its limit of ${MAX_INVITATIONS} invitations; revoke some with metadctl invitation revoke`,
    );
  const secret = newSecret();
  const made = {
    ...terms,
    key: new KeyPair(secret).publicKey,
    author: origin.author,
    createdAt,
    expiresAt,
    isRevoked: false,
  };
  // An empty value deletes a setting.
  const removals = dropped.flatMap(({ id }) =>
    [INVITATION_SETTING, INVITATION_USES_SETTING].map((kind): Setting => [`${kind}${id}`, '']),
  );
  const problem = await store([settingOfInvitation(made), ...removals], origin, replicated);
  if (problem !== null) return problem;
  // If this node has just started with a new key, the last list still has the old key, which no voter can prove.
  await deps.updateVoterList();
  // The leader writes the first voter list when it sees the first invitation.
  await node.until(() => deps.voterLists.last !== undefined, Math.ceil(VOTER_LIST_WAIT_MS / tickMs));
  const voterList = deps.voterLists.last;
  if (voterList === undefined)
    return unavailable(
      "the leader has not published the voters' public keys yet, and an invitation must contain them: try again",
    );
  const described = replicated.read((stored) => describe(made, stored, replicated));
  const addresses = voterList.voters.map(({ addr }) => addr);
  return jsonAnswer({
    Ok: { ...described, invitation: formatInvitation({ secret, roster: voterList }), addresses },
  });
}

async function store(
  settings: readonly Setting[],
  { author, requestKey }: Origin,
  replicated: ReplicatedState,
): Promise<Problem | null> {
  const outcome = await write(replicated, [{ type: 'setSettings', settings }], author, requestKey);
  if (outcome.type !== 'done') return problemOf(outcome);
  // Only a new invitation differs between the attempts of a request.
  return outcome.result.type === 'keyReused' ? conflict(CREATED_BEFORE) : null;
}

/** Returns all invitations, the oldest first. */
function list(replicated: ReplicatedState): Invitation[] {
  return replicated.read((stored) =>
    stored
      .settings(INVITATION_SETTING)
      .map(([, text]): StoredInvitation => JSON.parse(text))
      .sort((a, b) => a.createdAt - b.createdAt)
      .map((invitation) => describe(invitation, stored, replicated)),
  );
}

function describe(
  invitation: StoredInvitation,
  stored: SettingsReader,
  replicated: ReplicatedState,
): Invitation {
  const { key, author, createdAt, expiresAt, uses, removeAfterMs, reports, tokens } = invitation;
  const id = invitationIdOf(key);
  const { nodes } = replicated.membership().membership;
  return {
    id,
    state: stateOf(stored, invitation, replicated.now()),
    author,
    created: new Date(createdAt).toISOString(),
    expires: expiresAt === null ? null : new Date(expiresAt).toISOString(),
    uses,
    used: readInvitationUses(stored, id),
    removeAfterSeconds: removeAfterMs === null ? null : removeAfterMs / 1000,
    reports,
    tokens,
    learners: [...nodes].flatMap(([node, record]) => (record.invitation === id ? [node] : [])),
  };
}

function conflict(message: string): Problem {
  return { reason: 'conflict', message };
}
