import { unreachable } from '@metad/raft-core';
import { COMMANDS } from './command-table.ts';
import {
  CommandFormatError,
  flatPairs,
  readFlag,
  readLeaves,
  readList,
  readPairs,
  readRules,
  readText,
} from './fields.ts';
import { isMacClient } from './mac-address.ts';
import type { Plain } from './message-pack.ts';
import {
  type Grant,
  type HostIdentity,
  type PutHost,
  type PutProfile,
  REPORT_PARTS,
  type RegistryCommand,
  type ReportPart,
  SESSION_MODES,
  type SessionMode,
} from './registry.ts';

/** Encodes null. A field that may be undefined is wrapped in a list, which is then empty. */
const NONE = 0;

/** Encodes a command: first its code, then its fields in the order in which `readRegistryFields` reads them. */
export function registryFields(command: RegistryCommand): Plain[] {
  const { code } = COMMANDS[command.type];
  switch (command.type) {
    case 'putHost': {
      const {
        name,
        creates,
        takesOver,
        addresses,
        networks,
        mapping,
        rules,
        files,
        instanceId,
        tenant,
        session,
        identity,
      } = command;
      // Later feature levels have added these parts. Undefined ones at the end are left out, so that a command that does
      // not use them has the same bytes as in stored logs.
      const laterParts = [
        command.macs,
        command.texts?.flat(),
        command.profiles,
        ...[command.merge, command.takesData].map((flag) => flagFields(flag)[0]),
      ];
      const parts = [
        addresses,
        networks,
        mapping?.flat(),
        rules && ruleFields(rules),
        files?.flat(),
        instanceId,
        tenant,
        session,
        identity && [String(identity.audiences.length), ...identity.audiences, ...identity.claims.flat()],
        ...laterParts.slice(0, laterParts.findLastIndex((part) => part !== undefined) + 1),
      ];
      return [code, name, Number(creates), Number(takesOver), ...parts.map(partField)];
    }
    case 'enrollHost': {
      const { network, uuid, vm, nics, tags, files, proof } = command;
      return [code, network, uuid, vm, [...nics], [...tags], files.flat(), ...(proof ? [proof] : [])];
    }
    case 'reattachHost':
      return [code, command.name, command.uuid, command.proof];
    case 'addReport':
      return [code, command.address, command.tenure, command.instanceId, command.part, command.value];
    case 'putProfile':
      return [
        code,
        command.name,
        ...[command.files?.flat(), command.tenant].map(partField),
        ...(command.takesData ? [flagFields(command.merge), 1] : flagFields(command.merge)),
      ];
    case 'deleteProfile':
    case 'deleteHost':
    case 'deleteReport':
      return [code, command.name];
    case 'bindAddress':
      return [code, command.name, command.address, Number(command.takesOver), Number(command.addsNetwork)];
    case 'releaseAddress':
      return [code, command.name, command.address];
    case 'setNextGrant':
      return [
        code,
        command.name,
        command.network,
        command.grant.mapping.flat(),
        ruleFields(command.grant.rules),
      ];
    case 'setRange':
      return [
        code,
        command.name,
        command.grant?.mapping.flat() ?? NONE,
        ruleFields(command.grant?.rules ?? null),
      ];
    case 'setNetwork':
      return [code, command.name, command.value];
    case 'initSettings':
      return [code, command.settings.flat()];
    default:
      return unreachable(command);
  }
}

function flagFields(flag: boolean | undefined): number[] {
  return flag === undefined ? [] : [Number(flag)];
}

/** The reverse of `readPart`. */
function partField(part: Plain | null | undefined): Plain {
  return part === undefined ? [] : [part ?? NONE];
}

function ruleFields(rules: Grant['rules']): Plain {
  return rules === null ? NONE : flatPairs(rules, ({ path, mode }) => [path, mode]);
}

/** Decodes a RegistryCommand. Returns null for the code of another command. Throws a CommandFormatError. */
export function readRegistryFields(
  code: unknown,
  next: () => unknown,
  hasMore: () => boolean,
): RegistryCommand | null {
  switch (code) {
    case COMMANDS.putHost.code:
      return {
        type: 'putHost',
        name: readName(next()),
        creates: readFlag(next()),
        takesOver: readFlag(next()),
        addresses: readPart(next(), readNames),
        networks: readPart(next(), readNames),
        mapping: readPart(next(), readLeaves),
        rules: readPart(next(), readRulesOrNone),
        files: readPart(next(), readNamedTexts),
        instanceId: readPart(next(), readText),
        tenant: readPart(next(), readText),
        session: readPart(next(), readSession),
        identity: readPart(next(), readHostIdentity),
        ...readLaterParts(next, hasMore),
      };
    case COMMANDS.enrollHost.code:
      return {
        type: 'enrollHost',
        network: readName(next()),
        uuid: readText(next()),
        vm: readText(next()),
        nics: readMacs(next()),
        tags: readList(next()).map(readText),
        files: readNamedTexts(next()),
        ...(hasMore() && { proof: readName(next()) }),
      };
    case COMMANDS.reattachHost.code:
      return {
        type: 'reattachHost',
        name: readName(next()),
        uuid: readName(next()),
        proof: readText(next()),
      };
    case COMMANDS.putProfile.code:
      return {
        type: 'putProfile',
        name: readName(next()),
        files: readPart(next(), readNamedTexts),
        tenant: readPart(next(), readText),
        ...(hasMore() && readProfileFlags(next(), next)),
      };
    case COMMANDS.deleteProfile.code:
      return { type: 'deleteProfile', name: readName(next()) };
    case COMMANDS.deleteHost.code:
      return { type: 'deleteHost', name: readName(next()) };
    case COMMANDS.bindAddress.code:
      return {
        type: 'bindAddress',
        name: readName(next()),
        address: readName(next()),
        takesOver: readFlag(next()),
        addsNetwork: readFlag(next()),
      };
    case COMMANDS.releaseAddress.code:
      return { type: 'releaseAddress', name: readName(next()), address: readName(next()) };
    case COMMANDS.setNextGrant.code:
      return {
        type: 'setNextGrant',
        name: readName(next()),
        network: readName(next()),
        grant: { mapping: readLeaves(next()), rules: readRulesOrNone(next()) },
      };
    case COMMANDS.setRange.code: {
      const [name, mapping, rules] = [readText(next()), next(), readRulesOrNone(next())];
      return {
        type: 'setRange',
        name,
        grant: mapping === NONE ? null : { mapping: readLeaves(mapping), rules },
      };
    }
    case COMMANDS.setNetwork.code:
      return { type: 'setNetwork', name: readName(next()), value: readText(next()) };
    case COMMANDS.initSettings.code:
      return {
        type: 'initSettings',
        settings: readPairs(next(), (name, value) => [readText(name), readText(value)]),
      };
    case COMMANDS.addReport.code:
      return {
        type: 'addReport',
        address: readName(next()),
        tenure: readText(next()),
        instanceId: readText(next()),
        part: readReportPart(next()),
        value: readText(next()),
      };
    case COMMANDS.deleteReport.code:
      return { type: 'deleteReport', name: readName(next()) };
    default:
      return null;
  }
}

/** Reads an optional part of `putHost` or `putProfile`: a list with the value, or an empty list if the part stays unchanged. */
function readPart<T>(value: unknown, read: (part: unknown) => T): T | undefined {
  const items = readList(value);
  if (items.length > 1)
    throw new CommandFormatError('an optional field of a host or a profile has more than one value');
  return items.length === 0 ? undefined : read(items[0]);
}

/** Reads the parts of `putHost` that later feature levels have added. The command may end before each of them. */
function readLaterParts(
  next: () => unknown,
  hasMore: () => boolean,
): Pick<PutHost, 'macs' | 'texts' | 'profiles' | 'merge' | 'takesData'> {
  const readLater = <T>(read: (part: unknown) => T): T | undefined => {
    if (!hasMore()) return undefined;
    const part = readPart(next(), read);
    // The encoder leaves out an undefined part at the end. Equal commands must have equal bytes.
    if (part === undefined && !hasMore())
      throw new CommandFormatError(
        'a putHost command must omit its last optional field if that field has no value',
      );
    return part;
  };
  const [macs, texts, profiles] = [readLater(readMacs), readLater(readNamedTexts), readLater(readNames)];
  const [merge, takesData] = [readLater(readFlag), readLater(readSetFlag)];
  return {
    ...(macs && { macs }),
    ...(texts && { texts }),
    ...(profiles && { profiles }),
    ...(merge !== undefined && { merge }),
    ...(takesData && { takesData }),
  };
}

/** The flag `merge` of `putProfile` is a plain field if it is the last one, and otherwise an optional part. */
function readProfileFlags(first: unknown, next: () => unknown): Pick<PutProfile, 'merge' | 'takesData'> {
  if (!Array.isArray(first)) return { merge: readFlag(first) };
  const merge = readPart(first, readFlag);
  return { ...(merge !== undefined && { merge }), takesData: readSetFlag(next()) };
}

function readSetFlag(value: unknown): true {
  if (!readFlag(value))
    throw new CommandFormatError('a command must omit the flag takesData unless it is set');
  return true;
}

function readNamedTexts(value: unknown): (readonly [name: string, text: string])[] {
  return readPairs(value, (name, text) => [readName(name), readText(text)] as const);
}

/** Reads a name. Names become segments of paths, so `.`, `..`, slashes and the empty name are refused. */
function readName(value: unknown): string {
  const name = readText(value);
  if (/^\.{0,2}$|\//.test(name))
    throw new CommandFormatError(
      `invalid name ${JSON.stringify(name)}: a name must not be empty, "." or "..", or contain a slash`,
    );
  return name;
}

function readNames(value: unknown): string[] {
  const names = readList(value).map(readName);
  if (new Set(names).size < names.length) throw new CommandFormatError('a list contains the same name twice');
  return names;
}

function readMacs(value: unknown): string[] {
  const macs = readNames(value);
  if (!macs.every(isMacClient)) throw new CommandFormatError('expected a list of MAC addresses');
  return macs;
}

function readRulesOrNone(value: unknown): Grant['rules'] {
  return value === NONE ? null : readRules(value);
}

function readSession(value: unknown): SessionMode | null {
  const mode = value === NONE ? null : SESSION_MODES.find((one) => one === value);
  if (mode === undefined) throw new CommandFormatError('unknown session mode');
  return mode;
}

/** One flat list: the number of audiences, the audiences, and the names and values of the JWT claims. */
function readHostIdentity(value: unknown): HostIdentity | null {
  if (value === NONE) return null;
  const [first, ...texts] = readList(value).map(readText);
  const audiences = texts.slice(0, Number(first));
  if (audiences.length === 0 || String(audiences.length) !== first)
    throw new CommandFormatError('the identity token settings of a host have an invalid audience count');
  const claims = readPairs(
    texts.slice(audiences.length),
    (name, text) => [readText(name), readText(text)] as const,
  );
  return { audiences, claims };
}

function readReportPart(value: unknown): ReportPart {
  const part = REPORT_PARTS.find((one) => one === value);
  if (part === undefined)
    throw new CommandFormatError('unknown type of guest report: expected boot or password');
  return part;
}
