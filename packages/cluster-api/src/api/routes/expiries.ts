import type { X509Certificate } from 'node:crypto';
import type { SettingsReader } from '@metad/kv-store/internal';
import type { Expiry } from '@metad/metad-api/client';
import { credentialsIn, settingOfCertificate } from '@metad/metad-api/internal';
import type { Membership } from '@metad/raft-core';
import { isSignedBy } from '../../certificates/chain.ts';
import { findCertificatesInUse } from '../../certificates/in-use.ts';
import { quoteName } from '../../certificates/refusal-causes.ts';
import type { TlsConfig } from '../../config/tls.ts';
import { invitationIdOf } from '../../invitations/key-pair.ts';
import { INVITATION_SETTING, type StoredInvitation, stateOf } from '../../invited-learners/invitations.ts';
import type { MetricRegistry } from '../../node/metrics/metric-registry.ts';
import { EXPIRY } from './status-schema.ts';

// Lists everything whose expiry would stop service, and decides which of it is due for replacement. The status and the
// metrics show the result. The keys that sign identity tokens are not listed, because voters replace them by
// themselves.

const HOUR_MS = 3_600_000;
const DAY_MS = 24 * HOUR_MS;
/** An item is due at most this long before its expiry. */
const NOTICE_MS = 30 * DAY_MS;
/** A certificate authority is due earlier, because its rotation involves every client. */
const AUTHORITY_NOTICE_MS = 365 * DAY_MS;
/**
 * An item is due only in this last fraction of its lifetime. Tools renew a certificate after two thirds of its
 * lifetime, so a certificate that is renewed regularly is never due.
 */
const NOTICE_SHARE = 1 / 4;
/** Maximum number of items of each kind in a status. */
const MAX_LISTED = 20;
const MAX_NAME_CHARACTERS = 200;

const KINDS = EXPIRY.shape.kind.options;

/** Something that expires. Times are in ms since 1970. */
export interface Lifetime extends Pick<Expiry, 'kind' | 'name'> {
  readonly from: number;
  readonly until: number;
  /**
   * Whether something is known to depend on the item. If not, the item is dropped from the list some time after it
   * expires.
   */
  readonly isNeeded: boolean;
  /**
   * Whether the item is a certificate whose authority expires at the same time or earlier. Renewing such a certificate
   * would not extend its validity, so only the authority is reported as due.
   */
  readonly endsWithAuthority?: boolean;
}

export interface TrackedExpiry extends Lifetime {
  /** Whether the item should be replaced now. */
  readonly isDue: boolean;
}

export interface ExpirySources {
  readonly tls: TlsConfig;
  /** The replicated settings. Null on an invited learner, which reports only its own certificates. */
  readonly stored: SettingsReader | null;
  /** Returns credentials that features keep in the settings. Those with the same name have one holder. */
  readonly otherCredentials: (stored: SettingsReader) => readonly Lifetime[];
  readonly membership: Membership;
  /** The cluster's time. */
  readonly now: number;
}

/** Returns the items that expire, the earliest first. */
export function readExpiries({
  tls,
  stored,
  otherCredentials,
  membership,
  now,
}: ExpirySources): TrackedExpiry[] {
  const replicated =
    stored === null
      ? []
      : [...invitations(stored, membership, now), ...credentials(stored, otherCredentials(stored))];
  return [...certificates(tls), ...replicated]
    .filter((one) => one.isNeeded || now < one.until + reminderMs(one))
    .map((one) => ({ ...one, isDue: !one.endsWithAuthority && now >= one.until - noticeMs(one) }))
    .sort((a, b) => a.until - b.until);
}

/** How long before its expiry an item becomes due. */
function noticeMs({ kind, from, until }: Lifetime): number {
  return Math.min((until - from) * NOTICE_SHARE, kind === 'authority' ? AUTHORITY_NOTICE_MS : NOTICE_MS);
}

/** How long an expired item stays listed if nothing is known to depend on it. */
function reminderMs({ from, until }: Lifetime): number {
  return Math.min(Math.max(until - from, HOUR_MS), NOTICE_MS);
}

/** The entries that are due, for the status of a node: at most `MAX_LISTED` of each kind. */
export function dueExpiries(expiries: readonly TrackedExpiry[], now: number): Expiry[] {
  return KINDS.flatMap((kind) =>
    expiries
      .filter((one) => one.kind === kind && one.isDue)
      .slice(0, MAX_LISTED)
      .map(({ name, until }) => ({ kind, name, left_ms: Math.round(until - now) })),
  );
}

export function sampleDueExpiries(sample: MetricRegistry, expiries: readonly TrackedExpiry[]): void {
  const due = sample.gauge(
    'metad_expiries_due',
    'Number of items that expire soon or have expired, and must be replaced, by kind: certificate, authority, invitation, credential.',
    ['kind'],
  );
  const help = 'Time of the earliest expiry that would interrupt service, by kind, in seconds since 1970.';
  const first = sample.gauge('metad_expiry_timestamp_seconds', help, ['kind']);
  for (const kind of KINDS) {
    const entries = expiries.filter((one) => one.kind === kind);
    due.set({ kind }, entries.filter(({ isDue }) => isDue).length);
    if (entries[0] !== undefined) first.set({ kind }, entries[0].until / 1000);
  }
}

/** A cache: following a certificate chain verifies signatures, which is too slow for each status. */
const certificateCache = new WeakMap<TlsConfig, readonly Lifetime[]>();

function certificates(tls: TlsConfig): readonly Lifetime[] {
  return certificateCache.getOrInsertComputed(tls, readCertificateLifetimes);
}

function readCertificateLifetimes({ ports, ca }: TlsConfig): Lifetime[] {
  const files = Object.values(ports).flatMap(
    ({ mode, certificate }) => (mode !== 'off' && certificate) || [],
  );
  if (files.length === 0) return [];
  const { own, issuers, trusted } = findCertificatesInUse(files, ca ?? '');
  const datesOf = ({ validFromDate, validToDate }: X509Certificate) => ({
    from: validFromDate.getTime(),
    until: validToDate.getTime(),
  });
  return [
    ...[...own].map(
      ([name, one]): Lifetime => ({
        kind: 'certificate',
        name,
        ...datesOf(one),
        isNeeded: true,
        endsWithAuthority: issuers.some((ca) => ca.validToDate <= one.validToDate && isSignedBy(one, ca)),
      }),
    ),
    ...[...issuers, ...trusted].map(
      (one): Lifetime => ({
        kind: 'authority',
        name: quoteName(one.subject?.slice(0, MAX_NAME_CHARACTERS)),
        ...datesOf(one),
        isNeeded: issuers.includes(one),
      }),
    ),
  ];
}

/**
 * Returns the reusable invitations: secrets with which whole groups of learners join by themselves. Nothing records
 * which group uses an invitation, so a later invitation may belong to another group. An invitation with a successor is
 * therefore omitted only when no remaining member joined with it.
 */
function invitations(stored: SettingsReader, { nodes }: Membership, now: number): Lifetime[] {
  const withMembers = new Set([...nodes.values()].map(({ invitation }) => invitation));
  const reusable = stored
    .settings(INVITATION_SETTING)
    .map(([, text]): StoredInvitation => JSON.parse(text))
    // At the time 0 nothing has expired, so the state check drops only the invitations that are revoked or used up.
    .filter((one) => one.uses !== 1 && stateOf(stored, one, 0) === 'valid');
  return reusable.flatMap(({ key, createdAt: from, expiresAt: until }) => {
    if (until === null) return [];
    const name = invitationIdOf(key);
    const hasSuccessor = reusable.some(
      ({ createdAt, expiresAt }) => createdAt > from && (expiresAt ?? Infinity) > Math.max(until, now),
    );
    if (hasSuccessor && !withMembers.has(name)) return [];
    // An invitation that is valid for a day or less is assumed to be for a single batch of learners.
    const isNeeded = withMembers.has(name) && !hasSuccessor && until - from > DAY_MS;
    return { kind: 'invitation', name, from, until, isNeeded };
  });
}

/**
 * Returns the credentials that expire. If a holder has several tokens or keys, the latest expiry is used. A credential
 * that is valid for a day or less is meant to expire, and is not listed.
 */
function credentials(stored: SettingsReader, others: readonly Lifetime[]): Lifetime[] {
  const last = new Map<string, Lifetime>();
  for (const { setting, credential } of credentialsIn(stored)) {
    const { name, createdAt: from = 0 } = credential;
    const until = credential.expiresAt ?? Infinity;
    const holder = setting === settingOfCertificate(name) ? setting : name;
    if (until > (last.get(holder)?.until ?? 0))
      last.set(holder, { kind: 'credential', name, from, until, isNeeded: false });
  }
  for (const other of others)
    if (other.until > (last.get(other.name)?.until ?? 0)) last.set(other.name, other);
  return [...last.values()].filter(({ from, until }) => until < Infinity && until - from > DAY_MS);
}
