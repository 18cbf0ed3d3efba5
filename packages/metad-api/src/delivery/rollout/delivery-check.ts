import { isAtOrBelow, ROOT } from '@metad/kv-store';
import type { Steps } from '../../steps.ts';
import { type ClientProfile, NO_PROFILE } from '../../view/client-profiles.ts';
import { SELF } from '../../view/mapping.ts';
import { scopeOf } from '../../view/scope.ts';
import type { SeenRequest } from '../peer-queries/cluster-requests.ts';
import { overlaps } from '../readers/candidates.ts';
import { MAX_EARLIER_VERSIONS } from '../request-log/client-record.ts';
import { PROFILE_LEAVES } from '../scan/scans.ts';
import { clientsOf, type Machine, successorOf } from './machine.ts';
import type { Look } from './parts.ts';
import { isDocument, type Past, type Sight } from './past.ts';
import { showsDifference } from './shown-difference.ts';
import { at, findEnd, type Moment } from './timeline.ts';
import type { Difference, Transition } from './transition.ts';
import type { VersionChange } from './version-change.ts';

/** What the known reads of a machine prove. */
export type Delivery =
  /** The answer to this read has changed, and the change was not sent. */
  | { readonly type: 'behind'; readonly read: SeenRequest; readonly reason?: string }
  /** The same, and a later version has replaced the change. Finding that one is costly. */
  | { readonly type: 'superseded'; readonly read: SeenRequest; findLater(): Steps<number> }
  | {
      readonly type: 'unknown';
      readonly read: SeenRequest;
      readonly reason: string;
      findLater?(): Steps<number>;
    }
  | { readonly type: 'sent'; readonly read: SeenRequest }
  | { readonly type: 'none' };

/** One response. */
interface Send extends Sight {
  readonly read: SeenRequest;
  readonly version: number;
}

/** A request, with the transition by which it is judged. */
interface Case {
  readonly client: string;
  readonly look: Look;
  readonly transition: Transition;
}

/** A difference that was not sent. Null: the request is certainly behind, and nothing has replaced the change. */
type Miss = Case & { readonly difference: Difference | null };

/** Together they have all that the boot files give to any data source. */
const BOOT_PATHS = [
  '/nocloud/user-data',
  '/nocloud/vendor-data',
  '/nocloud/meta-data',
  '/nocloud/network-config',
  '/openstack/latest/meta_data.json',
  '/openstack/latest/network_data.json',
  '/latest/meta-data/local-ipv4',
  '/latest/meta-data/ipv6',
];

/**
 * Judges one machine. The code that ends long polls decides whether the version concerns a request. Each difference in its
 * answer must then be in some response: for any path, to any address of the machine, from any node.
 */
export class DeliveryCheck {
  readonly #change: VersionChange;
  readonly #past: Past;
  readonly #machine: Machine;
  /** Newest first. */
  readonly #reads: readonly SeenRequest[];
  readonly #steady = new Map<string, ClientProfile>();
  #sends: readonly Send[] | null = null;
  /** A read that was sent a difference. */
  #proof: SeenRequest | null = null;

  constructor(change: VersionChange, machine: Machine, reads: readonly SeenRequest[]) {
    this.#change = change;
    this.#past = change.past;
    this.#machine = machine;
    this.#reads = reads.toSorted((a, b) => b.time - a.time);
  }

  /** Only an active read can put the machine behind. */
  *judge(isActive: (read: SeenRequest) => boolean): Steps<Delivery> {
    const judged = new Set<string>();
    for (const read of this.#reads) {
      const client = successorOf(this.#machine, read.client);
      const counts = isActive(read);
      const key = `${counts} ${client}${read.path}`;
      if (judged.has(key)) continue;
      judged.add(key);
      const miss = yield* this.#findMiss(client, read.path, this.#sendsAfterLapse(read));
      if (miss !== null && counts) return yield* this.#explain(miss, read);
    }
    return this.#proof === null ? { type: 'none' } : { type: 'sent', read: this.#proof };
  }

  /** Whether the machine was sent every change that it can see. Then no lost request can put it behind. */
  *hasAll(): Steps<boolean> {
    const { isOpaque } = this.#past.timeline;
    for (const client of clientsOf(this.#machine)) {
      const cases = this.#casesOf(client, ROOT);
      if (!isOpaque && (yield* this.#hasEveryLeaf(cases))) continue;
      const hasBoot = cases.some(({ look }) => look.before.boot ?? look.after.boot);
      // Of an unknown change, the usual request is all that one can ask for.
      for (const path of isOpaque ? [SELF] : hasBoot ? [ROOT, ...BOOT_PATHS] : [ROOT])
        if ((yield* this.#findMiss(client, path, this.#allSends())) !== null) return false;
    }
    return true;
  }

  /**
   * Proves `hasAll` for most hosts at a fraction of its cost. If the profile is the same and has no layers, the differences in
   * any answer are the changed leaves. False means only that this proof fails.
   */
  *#hasEveryLeaf([only, other]: readonly Case[]): Steps<boolean> {
    if (only === undefined || other !== undefined) return false;
    const { look, transition } = only;
    const { access, mapping } = look.after;
    const hasLayers = mapping?.some(({ targets }) => targets.length > 1);
    if (look.before !== look.after || access === null || hasLayers || !transition.stands(look)) return false;
    if (this.#past.scan.meter.isFullWith(PROFILE_LEAVES, 0)) yield;
    const scopes = this.#allSends()
      .filter(({ profile, path }) => profile === look.after && !isDocument(profile, path))
      .map(({ profile, path }) => scopeOf(profile, path));
    return !(yield* transition.leaves.some(access, ROOT, (leaf) => !scopes.some((one) => one.shows(leaf))));
  }

  /** Whether the machine can see a change. A value that its layers shadow concerns it only if it asks for that path. */
  *isConcerned(): Steps<boolean> {
    const cases = clientsOf(this.#machine).flatMap((client) => this.#casesOf(client, SELF));
    for (const { look, transition } of cases) {
      const { before, after } = look;
      if (before !== after || (yield* transition.wakes(look))) return true;
      const scope = scopeOf(after, SELF);
      const isUnmapped = (leaf: string): boolean => !scope.merges(leaf);
      if (after.access && (yield* transition.leaves.some(after.access, ROOT, isUnmapped))) return true;
    }
    return false;
  }

  *#findMiss(client: string, path: string, sends: readonly Send[]): Steps<Miss | null> {
    if (this.#past.scan.meter.isFullWith(PROFILE_LEAVES, 0)) yield;
    for (const whole of this.#casesOf(client, path)) {
      const { look, transition } = whole;
      // Most versions change only data, and most hosts repeat their request. Then nothing needs to be split.
      const isSame = look.before === look.after;
      if (isSame && !(yield* transition.wakes(look))) continue;
      const isSent = isSame && this.#findIntact(whole, sendsOfWhole(look, sends)) !== undefined;
      for (const part of isSent ? [look] : yield* transition.partsOf(look)) {
        const miss = yield* this.#findMissIn({ client, look: part, transition }, sends);
        if (miss !== null) return miss;
      }
    }
    return null;
  }

  *#findMissIn(part: Case, sends: readonly Send[]): Steps<Miss | null> {
    const { client, look, transition } = part;
    const whole = sendsOfWhole(look, sends);
    const intact = this.#findIntact(part, whole);
    // A long poll for a document ends with each change of the files from which it is made.
    const isCertain = !isDocument(look.after, look.path) || this.#past.timeline.isOpaque;
    if (isCertain) this.#proof ??= whole[0]?.read ?? null;
    if (isCertain && intact !== undefined) return null;
    if (isCertain && sends.length === 0 && this.#steady.has(client) && transition.stands(look))
      return { ...part, difference: null };
    let miss: Miss | null = null;
    const check = this;
    yield* transition.someDifference(look, whole[0]?.moment, function* (difference) {
      const send = intact ?? (yield* check.#findSend(difference, part, sends));
      if (send === undefined) miss = { ...part, difference };
      else check.#proof ??= send.read;
      return send === undefined;
    });
    return miss;
  }

  /** One of these responses that has the answer as the version has left it. */
  #findIntact({ look, transition }: Case, whole: readonly Send[]): Send | undefined {
    if (whole.length === 0 || transition.stands(look)) return whole[0];
    const isOfVersion = ({ version }: Send): boolean => version === this.#past.timeline.version;
    return transition === this.#change.atFirst ? whole.find(isOfVersion) : undefined;
  }

  *#findSend(difference: Difference, part: Case, sends: readonly Send[]): Steps<Send | undefined> {
    for (const send of sends) if (yield* showsDifference(this.#past, send, difference, part)) return send;
    return undefined;
  }

  *#explain(miss: Miss, read: SeenRequest): Steps<Delivery> {
    const { client, look, difference } = miss;
    const { timeline, scan } = this.#past;
    const related = this.#reads.filter(({ path }) => overlaps(path, look.path));
    const unknown = (reason: string): Delivery => ({ type: 'unknown', read, reason });
    if (related.some(({ sentVersion }) => sentVersion >= timeline.horizon))
      return unknown(`the changes of the later version ${timeline.horizon} are not kept`);
    if (difference?.type === 'unknown' && this.#allSends().some(({ path }) => isAtOrBelow(look.path, path)))
      return unknown("it was sent a later version, which can't be compared with this one");
    if (difference?.type !== 'value') return { type: 'behind', read };
    // The data of a version are tried first: a host that came later has never had the profile of that time.
    for (const profileAt of [() => look.after, (moment: Moment) => this.#profileAt(client, moment)]) {
      const showsAt = (version: number): Steps<boolean> =>
        showsDifference(
          this.#past,
          { path: look.path, profile: profileAt(at(version)), moment: at(version) },
          difference,
          miss,
        );
      if (yield* showsAt(scan.version)) continue;
      const findLater = () => findEnd(timeline.version, scan.version, showsAt);
      const unsure = related.find((one) => mayHaveHad(one, timeline.version));
      if (unsure === undefined) return { type: 'superseded', read, findLater };
      const reason = `it was sent a later version, and node ${unsure.node} has not kept the earlier ones`;
      return { type: 'unknown', read, reason, findLater };
    }
    return { type: 'behind', read };
  }

  /** The version as it was made. If anything has changed since, also as it acts on the present state. */
  #casesOf(client: string, path: string): Case[] {
    const { atFirst, now, moments } = this.#change;
    const { profiles, timeline } = this.#past;
    const after = this.#profileAt(client, atFirst.after);
    const isNew =
      !profiles.hasAddress(this.#machine, client, timeline.version - 1) &&
      profiles.hasAddress(this.#machine, client, timeline.version);
    const before = this.#profileAt(client, moments.before);
    // At a new address, the machine may have been a stranger, or the guest of a range.
    const earlier = isNew
      ? new Set([NO_PROFILE, profiles.ofRange(client, moments.before), before])
      : [before];
    const cases = [...earlier].map((one) => ({
      client,
      transition: atFirst,
      look: { path, before: one, after },
    }));
    if (timeline.isOpaque) return cases;
    const present = this.#profileAt(client, moments.present);
    const touchesLater = (): boolean =>
      [present, before].some((profile) =>
        scopeOf(profile, path).interests.some((branch) => this.#past.data.later.mayBeIn(branch)),
      );
    if (present !== after || (!this.#past.data.later.isEmpty && touchesLater())) {
      const look = { path, before: this.#profileAt(client, moments.reverted), after: present };
      for (const transition of now) cases.push({ client, transition, look });
    }
    return cases;
  }

  #profileAt(client: string, moment: Moment): ClientProfile {
    const { profiles } = this.#past;
    const profile = this.#steady.get(client) ?? profiles.profileAt(this.#machine, client, moment);
    if (profiles.isSteady(this.#machine, client)) this.#steady.set(client, profile);
    return profile;
  }

  /** The responses since the version, newest read first. */
  #allSends(): readonly Send[] {
    if (this.#sends !== null) return this.#sends;
    const { timeline, profiles, scan } = this.#past;
    // Beyond these, the changes are not known.
    const last = Math.min(scan.version, timeline.horizon - 1);
    const sends: Send[] = [];
    for (const read of this.#reads) {
      const { client, path, sentVersion, earlierVersions } = read;
      const sameSince = read.sameSince ?? Math.min(sentVersion, scan.version);
      // The last answer was the same at all versions between these two.
      const ends = [timeline.version, last].map((end) => Math.max(sameSince, Math.min(sentVersion, end)));
      for (const version of new Set(ends.concat(earlierVersions ?? []))) {
        if (version < Math.max(timeline.version, read.since) || version > last) continue;
        if (!profiles.hasAddress(this.#machine, client, version)) continue;
        const moment = at(version);
        sends.push({ read, version, path, moment, profile: this.#profileAt(client, moment) });
      }
    }
    this.#sends = sends;
    return sends;
  }

  /** A node that lags may have answered the same request with an older state afterwards. */
  #sendsAfterLapse(read: SeenRequest): readonly Send[] {
    const { status, kind, open, sentVersion, time, doubtMs, client } = read;
    // The time of a refusal, or of the end of a stream, is not that of the last state that was sent.
    const hasState = open > 0 || (kind !== 'stream' && (status === 200 || status === 404));
    if (!hasState || sentVersion === 0 || sentVersion >= this.#past.timeline.version) return this.#allSends();
    const isLater = (other: SeenRequest): boolean =>
      other.client !== client || other.open > 0 || other.time + 1 >= time - doubtMs;
    return this.#allSends().filter((send) => isLater(send.read));
  }
}

/** The responses that include the whole answer to a request, under the same profile. */
function sendsOfWhole({ path, after }: Look, sends: readonly Send[]): Send[] {
  const covers = (send: Send): boolean =>
    send.path === path ||
    (isAtOrBelow(path, send.path) && !isDocument(after, path) && !isDocument(after, send.path));
  return sends.filter((send) => send.profile === after && covers(send));
}

/** Whether the node may have forgotten a response with this version, or a little later. */
function mayHaveHad({ sentVersion, earlierVersions: kept }: SeenRequest, version: number): boolean {
  if (kept === null) return sentVersion > version;
  return kept.length === MAX_EARLIER_VERSIONS && (kept[0] ?? 0) > version;
}
