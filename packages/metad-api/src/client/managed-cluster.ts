import type { CallOptions } from './call.ts';
import { AMOUNT, check, checkOptions, type Rule } from './checks.ts';
import { type ClusterStatus, isStatus, isStatusList, knowledgeOf } from './cluster-status.ts';
import { type Comparison, isComparison } from './comparison.ts';
import { segmentOf, targetOf } from './exchange.ts';
import { isNumber, isRecord, isString, listOf, shapeOf } from './guards.ts';
import { expectOk, type ManageCalls } from './manage-call.ts';
import { ManagedBackups } from './managed-backups.ts';
import { MetadError } from './metad-error.ts';
import { isTooOld, OLDEST_RELEASE, UPGRADE_STEP } from './releases.ts';

/** Longer than the nodes take for any change of the members. */
const CHANGE_TIMEOUT_MS = 45_000;

const INVITATIONS = '/v1/cluster/invitations';

const SNAPSHOT_TIMEOUT_MS = 30 * 60_000;
const SNAPSHOT_LIMITS = { timeoutMs: SNAPSHOT_TIMEOUT_MS, attemptTimeoutMs: SNAPSHOT_TIMEOUT_MS };

/** The time that a node has to respond after a CPU profile. It is longer than the node waits for a stuck thread. */
const DEBUG_GRACE_MS = 15_000;

const STATUS: Rule = [
  'the result of status()',
  (status) => !status || isRecord(Object(status).membership_config),
];
const MAP: Rule = ['a Map', (map) => Symbol.iterator in Object(map)];

/** The diagnostics of one thread of a node. The fields inside these documents can change between releases. */
export interface ThreadDiagnostics {
  readonly heap: object;
  /** A CPU profile in the format of Chrome DevTools. */
  readonly profile: object;
  readonly log: readonly { readonly time: string }[];
}

/** A node's part of a support bundle. `settings` and `consensus` are null if the consensus thread did not respond. */
export interface NodeDiagnostics {
  readonly id: number;
  readonly process: object;
  readonly settings: object | null;
  readonly consensus: ThreadDiagnostics | null;
  readonly http: ThreadDiagnostics;
}

export interface FileSizes {
  readonly bytes_before: number;
  readonly bytes: number;
}

export interface Snapshot {
  readonly log_id: { readonly index: number };
  readonly version: number;
  readonly bytes: number;
}

/** What an invitation allows. Times are written like `30s`, `12h` or `90d`. Null means no limit. */
export interface InvitationTerms {
  /** How many learners may join. Default: 1. */
  readonly uses?: number | null;
  /** A time from now, or a date. Default: `1h`. */
  readonly expires?: string | null;
  /** How long a learner may be absent before it is removed. Default: `1d`. */
  readonly removeAfter?: string | null;
  /** Whether its learners pass on the reports of guests. Default: false. */
  readonly reports?: boolean;
  /** Whether its learners pass on requests for identity tokens. Default: false. */
  readonly tokens?: boolean;
}

export interface Invitation {
  readonly id: string;
  /** Only a `valid` one admits new learners. */
  readonly state: 'valid' | 'used' | 'expired' | 'revoked';
  readonly author: string;
  readonly created: string;
  readonly expires: string | null;
  readonly uses: number | null;
  /** How many learners have joined by it. */
  readonly used: number;
  readonly removeAfterSeconds: number | null;
  readonly reports: boolean;
  readonly tokens: boolean;
  /** The learners that joined with this invitation and are still members. */
  readonly learners: readonly number[];
}

export interface NewInvitation extends Invitation {
  /** The secret for `--invitation_file`. It is never shown again. */
  readonly invitation: string;
  /** Where its learners look for the voters. */
  readonly addresses: readonly string[];
}

/** Options of a change of the members or the leader. */
export interface MembershipOptions extends CallOptions {
  /**
   * The result of `status()` from which you computed the change. If the members or the leader have changed since, the
   * call fails with `preconditionFailed`.
   */
  readonly basedOn?: Pick<ClusterStatus, 'current_term' | 'membership_config'> | undefined;
}

/** The members and the leader of the cluster: `manage.cluster`. */
export class ManagedCluster extends ManagedBackups {
  readonly #calls: ManageCalls;

  constructor(calls: ManageCalls) {
    super(calls);
    this.#calls = calls;
  }

  /**
   * Reads the status of one node. With several endpoints, the client prefers a node that is in contact with the leader.
   * Fails with `invalid` if the node runs a release that is too old for this client.
   */
  async status(options: CallOptions = {}): Promise<ClusterStatus> {
    const document = await this.#calls.ask(
      { method: 'GET', target: '/v1/cluster/status', knowledgeOf },
      options,
    );
    return expectSupported(expectOk(document, isStatus, 'the status of a node'));
  }

  /** Reads the status of one node, and of all members that this node can reach. */
  async members(
    options: CallOptions & { readonly attemptTimeoutMs?: number } = {},
  ): Promise<{ readonly asked: ClusterStatus; readonly others: readonly ClusterStatus[] }> {
    const document = await this.#calls.ask(
      { method: 'GET', target: '/v1/cluster/members', knowledgeOf },
      options,
    );
    const [asked, ...others] = expectOk(document, isStatusList, 'a list of members');
    return { asked: expectSupported(asked), others };
  }

  /** Reads the metrics of one node, in the text format of Prometheus. */
  metrics(options: CallOptions = {}): Promise<string> {
    return this.#calls.text('/metrics', options);
  }

  /**
   * Transfers leadership to the voter whose id is `to`. If `to` is null, the leader chooses the
   * best voter. In that case, the client does not retry after a lost response, because a retry could transfer leadership a
   * second time.
   */
  transferLeader(to: number | null, options: MembershipOptions = {}): Promise<void> {
    return this.#change('transfer-leader', to, options, to === null);
  }

  /**
   * Adds a learner, which is a node that receives the log but does not vote. If `id` is already a member, updates that
   * member's address instead.
   */
  addLearner(id: number, address: string, options: MembershipOptions = {}): Promise<void> {
    return this.#change('add-learner', [id, address], options);
  }

  /** Removes a learner (a non-voting node) from the cluster. */
  async removeLearner(id: number, options: MembershipOptions = {}): Promise<void> {
    try {
      await this.#change('remove-learner', id, options);
    } catch (error) {
      // An earlier attempt has removed it, and its response was lost.
      if (!(error instanceof MetadError && error.kind === 'notFound' && error.mayHaveApplied)) throw error;
    }
  }

  /**
   * Creates an invitation: a secret with which learners join the cluster by themselves. The client does not retry after
   * a lost response, because the secret is shown only once. Needs the scope `admin`.
   */
  async invite(terms: InvitationTerms = {}, options: CallOptions = {}): Promise<NewInvitation> {
    const document = await this.#calls.ask(
      {
        method: 'POST',
        target: INVITATIONS,
        body: terms,
        hasAuthor: true,
        hasKey: true,
        isUnrepeatable: true,
      },
      options,
    );
    return expectOk(document, isNewInvitation, 'an invitation');
  }

  /** Lists the invitations with which learners join the cluster, oldest first. The secrets are not returned. */
  async invitations(options: CallOptions = {}): Promise<readonly Invitation[]> {
    const document = await this.#calls.ask({ method: 'GET', target: INVITATIONS }, options);
    return expectOk(document, listOf(isInvitation), 'a list of invitations');
  }

  /** Revokes an invitation. Learners that have already joined with the invitation stay members. */
  async revokeInvitation(id: string, options: CallOptions = {}): Promise<Invitation> {
    const target = targetOf(INVITATIONS, segmentOf(id));
    const document = await this.#calls.ask(
      { method: 'DELETE', target, hasAuthor: true, hasKey: true },
      options,
    );
    return expectOk(document, isInvitation, 'an invitation');
  }

  /**
   * Replaces the set of voters with the nodes in `ids`, which must already be members. A current voter that is not in
   * `ids` is removed from the cluster.
   */
  setVoters(ids: readonly number[], options: MembershipOptions = {}): Promise<void> {
    return this.#change('change-membership', ids, options);
  }

  /**
   * Tells the responding node that members have moved to new addresses. `addresses` maps member ids to addresses. The
   * call works without a leader; the next leader stores the addresses in the cluster's membership.
   */
  async moveMembers(addresses: ReadonlyMap<number, string>, options: MembershipOptions = {}): Promise<void> {
    return this.#change('moved', [...check('the addresses', addresses, MAP)], options);
  }

  /**
   * Bootstraps a new cluster from nodes with empty data directories. `without` lists the ids of members to leave out, such
   * as `3,4`.
   */
  async found(given: CallOptions & { readonly without?: string | undefined } = {}): Promise<void> {
    const { without, ...options } = checkOptions(given);
    return this.#change(targetOf('found', '', { without }), undefined, options);
  }

  /** Takes a snapshot on the responding node, so that the node can compact its Raft log. */
  async takeSnapshot(options: CallOptions = {}): Promise<Snapshot> {
    const request = { method: 'POST', target: '/v1/cluster/snapshot' } as const;
    const document = await this.#calls.ask(request, { ...SNAPSHOT_LIMITS, ...checkOptions(options) });
    return expectOk(document, isSnapshot, 'a description of a snapshot');
  }

  /**
   * Runs a consistency check, in which the nodes compare hashes of their data. If a voter handles the call, the result
   * covers all members. If a learner handles it, the result covers only the voters. To resolve a mismatch, set `trust`
   * to the id of a voter whose data is correct; every node with different data then replaces its own copy.
   */
  async compare(given: CallOptions & { readonly trust?: number | undefined } = {}): Promise<Comparison> {
    const { trust, ...options } = checkOptions(given);
    const document = await this.#calls.ask(
      { method: 'POST', target: '/v1/cluster/compare', body: trust === undefined ? {} : { trust } },
      { ...SNAPSHOT_LIMITS, ...options },
    );
    return expectOk(document, isComparison, 'the result of a consistency check');
  }

  /** Compacts the database files of the responding node to release unused disk space. Returns the size of the files in bytes. */
  async shrink(options: CallOptions = {}): Promise<FileSizes> {
    const document = await this.#calls.ask(
      { method: 'POST', target: '/v1/cluster/shrink' },
      { ...SNAPSHOT_LIMITS, ...checkOptions(options) },
    );
    return expectOk(document, isFileSizes, 'the sizes of files');
  }

  /**
   * Records a CPU profile of one node for `durationMs` (100 to 60,000), and returns the profile with other diagnostics.
   * The result contains no secrets. Needs the scope `admin`.
   */
  async debug(durationMs: number, options: CallOptions = {}): Promise<NodeDiagnostics> {
    const timeoutMs =
      checkOptions(options).timeoutMs ?? check('the duration', durationMs, AMOUNT) + DEBUG_GRACE_MS;
    const document = await this.#calls.ask(
      { method: 'POST', target: '/v1/cluster/debug', body: { duration_ms: durationMs }, isWrite: false },
      { ...options, timeoutMs, attemptTimeoutMs: timeoutMs },
    );
    return expectOk(document, isDiagnostics, 'the diagnostics of a node');
  }

  async #change(
    name: string,
    body: unknown,
    given: MembershipOptions,
    isUnrepeatable = false,
  ): Promise<void> {
    const { basedOn, ...options } = checkOptions(given, { basedOn: STATUS });
    const headers = basedOn
      ? { 'x-metad-if-membership': `${basedOn.current_term}-${basedOn.membership_config.log_id?.index ?? 0}` }
      : {};
    const request = { method: 'POST', target: `/v1/cluster/${name}`, body, headers, isUnrepeatable } as const;
    await this.#calls.ask(request, {
      timeoutMs: CHANGE_TIMEOUT_MS,
      ...options,
      attemptTimeoutMs: CHANGE_TIMEOUT_MS,
    });
  }
}

function expectSupported(status: ClusterStatus): ClusterStatus {
  if (!isTooOld(status.release)) return status;
  throw new MetadError(
    'invalid',
    `node ${status.id} runs a release older than ${OLDEST_RELEASE}; ${UPGRADE_STEP}`,
  );
}

const isInvitation = shapeOf<Invitation>({ id: isString });
const isNewInvitation = shapeOf<NewInvitation>({ id: isString, invitation: isString });
const isSnapshot = shapeOf<Snapshot>({ version: isNumber });
const isDiagnostics = shapeOf<NodeDiagnostics>({ http: isRecord });
const isFileSizes = shapeOf<FileSizes>({ bytes: isNumber });
