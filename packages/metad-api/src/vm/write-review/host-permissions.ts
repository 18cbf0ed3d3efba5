import { isDeepStrictEqual } from 'node:util';
import type { ContentCommand, HistoryChange, Operations, Version } from '@metad/kv-store';
import { isRegistryCommand, networkNameOf, ROOT, type StateView } from '@metad/kv-store/internal';
import {
  bootPathOf,
  fileOwnerOf,
  type HostRecord,
  isRecordKind,
  type PutHost,
  profileNameOf,
  profilePathOf,
  type RecordKind,
} from '@metad/kv-store/internal/vm';
import { unreachable } from '@metad/raft-core';
import { HOST_MEMBERS } from '../../client/vm/host-members.ts';
import type { Need } from '../../core/credentials/permission.ts';

// The scopes that writes of hosts, ranges and the other records need. Each part of a host needs the scope that the same
// change needs outside of /v1/hosts. Changing a host that may request identity tokens needs `admin` as well, which the
// state machine checks.

const RULES: Need = { scopes: ['rules'], path: ROOT };
const ADMIN: Need = { scopes: ['admin'], path: ROOT };

const bootNeed = (host: string): Need => ({ scopes: ['write'], path: bootPathOf(host) });
const addressNeed = (address: string): Need => ({
  scopes: ['rules', 'addresses'],
  path: `/${networkNameOf(address)}`,
});

/** Returns the permissions that a command needs. The sender must have all of them. */
export function needsOfCommand(view: StateView, command: ContentCommand): Need[] {
  if (!isRegistryCommand(command)) return [ADMIN];
  switch (command.type) {
    case 'putHost':
      return needsOfHost(view, command);
    case 'bindAddress':
      return [command.takesOver || command.addsNetwork ? RULES : addressNeed(command.address)];
    case 'releaseAddress':
      return [addressNeed(command.address)];
    // The boot files of a profile run as root on all its hosts, even on those with an identity.
    case 'putProfile': {
      const merges = view.registry().merges(profilePathOf(command.name));
      if (command.files !== undefined || (command.merge ?? merges) !== merges) return [ADMIN];
      const changesNothing =
        command.tenant === undefined && view.registry().profile(command.name) !== undefined;
      return [changesNothing ? { scopes: ['rules', 'write'], path: profilePathOf(command.name) } : RULES];
    }
    case 'deleteProfile':
      return [view.registry().files(profilePathOf(command.name)).length === 0 ? RULES : ADMIN];
    case 'deleteHost':
    case 'setNextGrant':
    case 'deleteReport':
    case 'setRange':
    case 'setExposure':
    case 'exposeGrants':
      return [RULES];
    case 'addReport':
    case 'enrollHost':
    case 'reattachHost':
    case 'setNetwork':
    case 'initSettings':
      return [ADMIN];
    default:
      return unreachable(command);
  }
}

/**
 * Whether an outdated state could let a command pass that the newest state refuses. Some commands need fewer scopes if
 * they change nothing, and the reviews of networks, profiles and instance ids compare them with other records.
 */
export function needsNewestState(command: Operations[number]): boolean {
  if (command.type !== 'putHost') return ['putProfile', 'deleteProfile', 'setNetwork'].includes(command.type);
  return command.instanceId !== undefined || command.merge !== undefined || command.session !== undefined;
}

function needsOfHost(view: StateView, command: PutHost): Need[] {
  const { name, creates, addresses, macs, networks, mapping, rules, files } = command;
  const host = view.registry().host(name);
  const given: Record<string, unknown> = { ...command };
  if (host && given.instanceId && given.instanceId === view.registry().instanceIdOf(host))
    given.instanceId = undefined;
  if (given.merge === (host?.merge ?? false)) given.merge = undefined;
  const ofMembers = needsOfMembers(name, (member) => given[member] !== undefined);
  const changesAccess =
    creates ||
    ofMembers.includes(RULES) ||
    [addresses, macs, networks, mapping, rules, command.profiles].some((part) => part !== undefined);
  return [
    changesAccess ? RULES : { scopes: ['rules', 'write'], path: bootPathOf(name) },
    ...(files === undefined ? [] : [bootNeed(name)]),
    ...ofMembers,
  ];
}

function needsOfMembers(host: string, isWritten: (member: string) => boolean): Need[] {
  const needs = { rules: RULES, write: bootNeed(host), admin: ADMIN };
  return HOST_MEMBERS.flatMap(([member, { scopes }]) =>
    isWritten(member) ? scopes.map((one) => needs[one]) : [],
  );
}

/**
 * Leaves out each session mode that the host already has. Setting a mode needs `admin`, so without this, senders
 * without that scope could not write back a host that they have read.
 */
export function withoutPresentModes(
  view: StateView,
  operations: readonly ContentCommand[],
): ContentCommand[] {
  const removed = new Set(operations.flatMap((one) => (one.type === 'deleteHost' ? one.name : [])));
  return operations.map((one) => {
    if (one.type !== 'putHost' || one.session === undefined || removed.has(one.name)) return one;
    if (one.session !== (view.registry().session(one.name) ?? null)) return one;
    // If the host is removed in the meantime, this write must not create a new host without the session mode.
    return { ...one, session: undefined, creates: one.creates && one.session === null };
  });
}

export function* needsOfUndo(
  view: StateView,
  version: Version,
  changes: readonly HistoryChange[] | null,
): Generator<Need> {
  for (const { kind, path, before } of changes ?? view.effects().keptRecords(version))
    if (isRecordKind(kind)) yield* needsOfRecord(view, kind, path, before);
}

/** Returns the permissions that an undo needs to restore the text `before` of a record. */
function needsOfRecord(view: StateView, kind: RecordKind, name: string, before: string | null): Need[] {
  if (kind === 'file')
    return [profileNameOf(fileOwnerOf(name)) === null ? bootNeed(fileOwnerOf(name)) : ADMIN];
  // Undoing the creation of a profile also removes the files that it got later.
  if (kind === 'profile') {
    if (before === null) return needsOfCommand(view, { type: 'deleteProfile', name });
    return [JSON.parse(before).merge === view.registry().profile(name)?.merge ? RULES : ADMIN];
  }
  // Such a record only follows the data and the other records of its version.
  if (kind === 'tenant' && before !== null) return [];
  if (kind !== 'host') return [kind === 'session' || kind === 'network' ? ADMIN : RULES];
  const [present, restored]: [HostRecord | undefined, HostRecord | null] = [
    view.registry().host(name),
    JSON.parse(before ?? 'null'),
  ];
  return [
    ...(present && restored ? needsToRestore(name, present, restored) : [RULES]),
    ...needsOfMembers(
      name,
      (member) => member === 'merge' && restored !== null && present?.merge !== restored.merge,
    ),
  ];
}

function needsToRestore(name: string, present: HostRecord, restored: HostRecord): Need[] {
  if (present.id === restored.id && !isDeepStrictEqual(present.enrolled, restored.enrolled)) return [ADMIN];
  const keepsAccess = (
    ['id', 'addresses', 'networks', 'parked', 'next', 'tenant', 'profiles'] as const
  ).every((part) => JSON.stringify(present[part]) === JSON.stringify(restored[part]));
  // With `followsSeed`, the instance id comes from the branch that the host maps as `cloud-init`, if that branch
  // contains an instance id. Restoring a fixed instance id needs the same scopes as setting it. Switching `followsSeed`
  // may change the id that the guest boots with, so it needs the scope for the boot files.
  if (present.instanceId !== restored.instanceId && !restored.followsSeed) return [RULES, bootNeed(name)];
  // Giving a host profiles also switches `followsSeed` off. That needs only the scope `rules`, and so does its undo.
  if (present.followsSeed !== restored.followsSeed && present.profiles === undefined)
    return [...(keepsAccess ? [] : [RULES]), bootNeed(name)];
  return [keepsAccess ? { scopes: ['rules', 'write'], path: bootPathOf(name) } : RULES];
}
