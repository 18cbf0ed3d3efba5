import { isAtOrBelow, joinPath, ROOT } from '@metad/kv-store/internal';
import type { Answer } from '../../core/http/answer.ts';
import type { Sender } from '../../core/http/api-request.ts';
import { STATUS_OF } from '../../core/http/problem.ts';
import type { Caller } from '../../core/view/caller.ts';
import type { Client } from '../../core/view/client.ts';
import { bootAt, isSourcePath, seedPath } from '../../core/view/cloud-init.ts';
import type { Entitlement } from '../../core/view/entitlements.ts';
import { BY_TENANT } from '../../core/view/fence.ts';
import { guestAccessOf } from '../../core/view/guest-access.ts';
import { SELF } from '../../core/view/mapping.ts';
import { sourcesOf } from '../../core/view/scope.ts';
import { hasToken } from '../sessions/sessions.ts';
import type { Denial } from './client-record.ts';

// The reasons for error responses, which operators read in the request log and the access log. A guest that gets 404 is
// not told the reason. No reason contains any part of a query string or a token.

/** The reason for the 404 that terminates an open request whose address has passed to another machine. */
export const HANDOVER =
  "the client's address passed to another host, or its identity changed, while the request was open";

/** The reason for the 503 of `holdUnregistered`. The guest is told this one. */
export const HELD_GUEST =
  'no host had this address at the time, and its network holds unregistered guests back';

export const NOT_IN_BOOT_FILES = 'the boot files of the host have nothing at this path';
const NO_BOOT_FILES = 'this host has no boot files';
const RANGE_WITHOUT_BOOT =
  'no host has this address, and the address range that contains it cannot serve boot files';

/**
 * The requests with which a boot begins. The other paths of EC2 are left out: cloud SDKs request them at any time, and
 * mostly get 404 from a host with boot files too.
 */
const BOOT_FILE =
  /^\/(?:(?:nocloud|openstack)(?:\/|$)|(?:latest|1\.0|\d{4}-\d\d-\d\d)\/(?:meta-data|meta-data\/instance-id|user-data)$)/;

export function isBootFile(path: string): boolean {
  return BOOT_FILE.test(path);
}

/**
 * Whether the boot files of the client's host decide the response at this path. Most boots request a file that the host does
 * not have, and that 404 can then be explained without the client's rules.
 */
export function isPathOfBootFiles(client: Client, path: string): boolean {
  return isSourcePath(path) && client.hostGrant().boot !== undefined;
}

/** Returns the reason for a 404 to an address without a host, a mapping, rules or a range. */
export function explainUnknownClient({ via }: Caller): string {
  return via === 'gateway'
    ? 'no host has this MAC address'
    : 'no host has this address, and no range contains it';
}

/**
 * Returns the reason for a 404 to a known client. It reads only the entitlement, so its duration reveals nothing about
 * the data.
 */
export function explainMissing(entitlement: Entitlement, path: string): string {
  if (bootAt(entitlement, path) !== null) return NOT_IN_BOOT_FILES;
  return explainMissingBoot(entitlement, path) ?? explainMissingData(entitlement, path);
}

/** Returns the reason for a 404 to a known client, if that is that it has no boot files. Otherwise null. */
export function explainMissingBoot(entitlement: Entitlement, path: string): string | null {
  const denial = findDenial(entitlement, path);
  if (denial !== 'boot' && denial !== 'seed') return null;
  if (entitlement.range !== undefined) return RANGE_WITHOUT_BOOT;
  const hasSeed = seedPath(entitlement, path) !== path;
  return hasSeed ? `${NO_BOOT_FILES}, and ${explainMissingData(entitlement, path)}` : NO_BOOT_FILES;
}

function explainMissingData(entitlement: Entitlement, path: string): string {
  const { access, hasRules } = entitlement;
  if (access === null) return 'the host has neither a mapping nor rules';
  // A host without boot files may get its cloud-init documents from a branch of the data, its *seed*. For any other
  // request, `seed` is the path itself.
  const seed = seedPath(entitlement, path);
  const sources = sourcesOf(entitlement, seed).flatMap(({ targets, below }) =>
    targets.map((target) => joinPath(target, below)),
  );
  const readableSources = sources.filter((source) => access.searchPaths(source).length > 0);
  const [first] = sources;
  if (first === undefined) return 'the mapping has no such key';
  const [forbiddingRuleText] = sources.flatMap((source) => {
    const rule = readableSources.includes(source) ? null : access.decidingRule(source);
    if (rule?.index === BY_TENANT) return `${source} belongs to another tenant`;
    return rule === null ? [] : `the rule "forbid ${rule.path}" hides ${source}`;
  });
  if (readableSources.length === 0)
    return (
      forbiddingRuleText ??
      (hasRules ? `no rule allows ${first}` : `no target of the mapping contains ${first}`)
    );
  if (seed !== path)
    return `the cloud-init seed data in ${readableSources.join(', ')} has nothing for this path`;
  const allowsAll = readableSources.every((source) => access.allowsAllBelow(source) === true);
  const isFenced = readableSources.some((source) => access.fenceKeyAt(source) !== '');
  const allowed = isFenced
    ? "nothing that the rules and the client's tenant allow"
    : 'nothing that the rules allow';
  const absence = `there is ${allowsAll ? 'nothing' : allowed} at ${readableSources.join(', ')}`;
  const forbiddenSource = sources.find((source) => !readableSources.includes(source));
  return forbiddenSource === undefined
    ? absence
    : `${forbiddingRuleText ?? `no rule allows ${forbiddenSource}`}, and ${absence}`;
}

/**
 * Returns what a client's entitlement keeps it from reading at a path. A client whose rules allow nothing of its
 * mapping can still read other paths. But with `envelope=true` (`hasEnvelope`), each response has the field `access`.
 * That field says `forbidden` at every path, and the client then uses no response.
 */
export function findDenial(entitlement: Entitlement, path: string, hasEnvelope = false): Denial {
  const { access } = entitlement;
  if (bootAt(entitlement, path) !== null) return null;
  const isReadable =
    access !== null &&
    sourcesOf(entitlement, path).some(({ targets, below }) =>
      targets.some((target) => access.searchPaths(joinPath(target, below)).length > 0),
    );
  if (isSourcePath(path) && !isReadable) return 'boot';
  if (isBootFile(path)) return 'seed';
  if (!access?.allowsAnything) return 'everything';
  const needsMapping = hasEnvelope || path === ROOT || isAtOrBelow(path, SELF);
  if (needsMapping && guestAccessOf(entitlement, path) === 'forbidden') return 'mapping';
  if (isReadable) return null;
  const rule = access.decidingRule(path);
  const isSpecified = isAtOrBelow(path, SELF)
    ? sourcesOf(entitlement, path).length > 0
    : rule !== null && rule.path !== ROOT;
  return isSpecified ? 'rule' : 'path';
}

/** Returns the reason for any error but a 404. */
export function explainError(request: Sender, { status, body, summary }: Answer): string {
  if (status === STATUS_OF.unauthorized)
    return hasToken(request)
      ? 'the session token has expired, or is not for this client'
      : 'a session token is required, and the request has none';
  if (summary !== undefined) return summary;
  // These messages may quote the request.
  if (status === STATUS_OF.badRequest) return 'invalid request';
  return (typeof body === 'string' && body.trimEnd()) || 'this node was not serving';
}
