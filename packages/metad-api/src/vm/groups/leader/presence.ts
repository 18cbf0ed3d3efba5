import { isMacClient, type StateView } from '@metad/kv-store/internal';
import type { Clock } from '../../../core/wait/deadlines.ts';
import { RateLimiter } from '../../callers/rate-limiter.ts';
import type { Group } from '../declaration.ts';
import type { GroupIndex } from '../groups.ts';
import type { GatewayFaults } from './gateway-faults.ts';
import type { Contact, NodeContacts } from './node-contacts.ts';
import type { PresenceBranch } from './presence-branch.ts';

/** After a fault of the cluster, members get this much more than their time to live to find a working node. */
const RECONNECT_MS = 5000;
/** A member that has left may return three times at once, and then once in each interval. */
const RETURNS = { burst: 3, intervalMs: 30_000 };
/** An absent member is forgotten after this silence. */
const FORGET_MS = RETURNS.burst * RETURNS.intervalMs;
/** The record of a silent host is read this often. One round reads at most `MAX_LOOKUPS` records. */
const LOOKUP_INTERVAL_MS = 5000;
const MAX_LOOKUPS = 1000;
/** Limits how often a large group is scanned while a member is overdue: twice a second for 100,000 members. */
const SCANNED_PER_MS = 200;
const MAX_NAMED_HOSTS = 5;

export interface Report {
  readonly isUp: boolean;
  readonly at: number;
  /** The node that has accepted the report. Null if this leader has had no report of the member. */
  readonly node: number | null;
  readonly mayUseGateway: boolean;
}

/** Exists from the first round that finds a present member overdue, until its next report. */
interface Silence {
  lookedUpAt: number;
  macs: readonly string[];
  /** The last reason to keep the member, and when it last applied. */
  fault: string | null;
  faultAt: number;
}

interface MemberState {
  report: Report;
  hasLeft: boolean;
  silence: Silence | null;
}

export interface PresenceChanges {
  readonly added: string[];
  readonly removed: string[];
}

interface PresenceParts {
  readonly clock: Clock;
  readonly nodes: NodeContacts;
  readonly gateways: GatewayFaults;
}

/** Decides on the leader which members of one group are present. See "Groups" in DESIGN.md. */
export class Presence {
  readonly branch: PresenceBranch;
  /** Why the branch is not updated, or why silent members are kept. Empty if neither is the case. */
  warning = '';
  readonly #parts: PresenceParts;
  readonly #members = new Map<string, MemberState>();
  /** The members whose last report may disagree with the branch. */
  readonly #unsettled = new Set<string>();
  readonly #returns: RateLimiter;
  #group: Group;
  /** No member is overdue before this time. */
  #nextScanAt = 0;
  /** Until this time, members may still report at the interval of an earlier time to live. */
  #adaptedAt = 0;

  constructor(group: Group, branch: PresenceBranch, parts: PresenceParts) {
    this.#group = group;
    this.branch = branch;
    this.#parts = parts;
    this.#returns = new RateLimiter(parts.clock, RETURNS);
  }

  follow(group: Group): void {
    if (group.ttl < this.#group.ttl)
      this.#adaptedAt = Math.max(this.#adaptedAt, this.#parts.clock.now() + this.#ttlMs);
    this.#group = group;
    this.#nextScanAt = 0;
  }

  /** This code runs for every report. Reports can arrive out of order through different nodes. */
  note(host: string, report: Report): void {
    const member = this.#members.get(host);
    if (member === undefined) this.#members.set(host, { report, hasLeft: false, silence: null });
    else if (member.report.node !== null && report.at < member.report.at) return;
    else {
      member.report = report;
      member.silence = null;
    }
    if (report.isUp !== this.branch.present.has(host)) this.#unsettled.add(host);
  }

  /** Follows the changes of the branch. A member that is found there counts as having just reported. */
  update(view: StateView): void {
    const now = this.#parts.clock.now();
    for (const host of this.branch.update(view)) {
      const report = { isUp: true, at: now, node: null, mayUseGateway: true };
      if (this.branch.present.has(host))
        this.#members.getOrInsert(host, { report, hasLeft: false, silence: null });
      this.#unsettled.add(host);
      this.#nextScanAt = Math.min(
        this.#nextScanAt,
        (this.#members.get(host)?.report.at ?? now) + this.#ttlMs,
      );
    }
  }

  /** Returns the changes that the branch needs. If they are not written, later rounds return them again. */
  plan(view: StateView, index: GroupIndex): PresenceChanges {
    const now = this.#parts.clock.now();
    const changes: PresenceChanges = { added: [], removed: [] };
    this.update(view);
    if (this.#unsettled.size === 0 && now < this.#nextScanAt) return changes;
    const obstacle = this.branch.findObstacle(view, this.#group.tenant);
    if (obstacle !== null) {
      this.warning = `presence is not updated, because ${obstacle}`;
      this.#nextScanAt = 0;
      return changes;
    }
    for (const host of this.#unsettled) this.#settle(host, now, changes);
    if (now >= this.#nextScanAt) this.#scan(view, index, now, changes.removed);
    return changes;
  }

  get #ttlMs(): number {
    return this.#group.ttl * 1000;
  }

  #settle(host: string, now: number, { added, removed }: PresenceChanges): void {
    const member = this.#members.get(host);
    const isPresent = this.branch.present.has(host);
    if (member === undefined || member.report.node === null || member.report.isUp === isPresent)
      this.#unsettled.delete(host);
    else if (isPresent) {
      member.hasLeft = true;
      removed.push(host);
    } else if (now - member.report.at >= this.#ttlMs) this.#unsettled.delete(host);
    else if (!member.hasLeft || this.#returns.allows(host)) {
      member.hasLeft = false;
      added.push(host);
    }
  }

  /** Finds the present members that are overdue, and removes those whose silence no fault explains. */
  #scan(view: StateView, index: GroupIndex, now: number, removed: string[]): void {
    const { present } = this.branch;
    const overdue: [string, MemberState][] = [];
    let silent = 0;
    this.#nextScanAt = now + this.#ttlMs;
    for (const [host, member] of this.#members) {
      const { at, isUp } = member.report;
      if (!present.has(host) && now - at > Math.max(FORGET_MS, this.#ttlMs)) this.#members.delete(host);
      if (!present.has(host) || !isUp) continue;
      this.#nextScanAt = Math.min(this.#nextScanAt, at + this.#ttlMs);
      // Members report three times in their time to live. So all that fell silent with the first overdue one are counted.
      if (now - at > this.#ttlMs / 2) silent += 1;
      if (now - at >= this.#ttlMs) overdue.push([host, member]);
    }
    this.#nextScanAt = Math.max(this.#nextScanAt, now + this.#members.size / SCANNED_PER_MS);
    const ofMost = silent > 1 && 2 * silent > present.size ? 'most members fell silent at once' : null;
    const contacts = new Map<number | null, Contact>();
    const kept: [host: string, fault: string][] = [];
    let lookups = 0;
    for (const [host, member] of overdue) {
      member.silence ??= { lookedUpAt: -Infinity, macs: [], fault: null, faultAt: -Infinity };
      const { report, silence } = member;
      if (now - silence.lookedUpAt >= LOOKUP_INTERVAL_MS && lookups < MAX_LOOKUPS) {
        lookups += 1;
        if (index.groupOfHost(view, host)?.name !== this.#group.name) {
          removed.push(host);
          continue;
        }
        const addresses = report.mayUseGateway ? view.registry().host(host)?.addresses : undefined;
        silence.macs = addresses?.filter(isMacClient) ?? [];
        silence.lookedUpAt = now;
      }
      if (silence.lookedUpAt === -Infinity) continue;
      const contact = contacts.getOrInsertComputed(report.node, (node) => this.#parts.nodes.of(node, now));
      if (this.#hasExpired(host, { report, silence, contact, ofMost }, now)) {
        member.hasLeft = true;
        removed.push(host);
      } else if (silence.fault !== null) kept.push([host, silence.fault]);
    }
    this.warning = describeKept(kept);
  }

  #hasExpired(
    host: string,
    facts: { report: Report; silence: Silence; contact: Contact; ofMost: string | null },
    now: number,
  ): boolean {
    const { report, silence, contact, ofMost } = facts;
    const gateway = this.#parts.gateways.of(host, silence.macs);
    const ofNode = contact.lost === null ? null : `node ${contact.lost} does not pass on reports`;
    const fault = ofNode ?? gateway.fault ?? ofMost;
    if (fault !== null) {
      silence.fault = fault;
      silence.faultAt = now;
      return false;
    }
    const wasInterrupted = report.node === null || contact.since > report.at;
    const recoveredAt = Math.max(silence.faultAt, wasInterrupted ? contact.since : -Infinity);
    const silentFrom = Math.max(report.at + gateway.waitMs, recoveredAt + RECONNECT_MS);
    return contact.completeAt >= Math.max(silentFrom + this.#ttlMs, this.#adaptedAt);
  }
}

function describeKept(kept: readonly (readonly [host: string, fault: string])[]): string {
  const [first] = kept;
  if (first === undefined) return '';
  const names = kept.slice(0, MAX_NAMED_HOSTS).map(([host]) => host);
  const more = kept.length > names.length ? ` and ${kept.length - names.length} more` : '';
  return `silent members are kept, because ${first[1]}: ${names.join(', ')}${more}`;
}
