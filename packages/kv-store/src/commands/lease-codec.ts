import { COMMANDS } from './command-table.ts';
import {
  CommandFormatError,
  flatPairs,
  readFlag,
  readPairs,
  readPath,
  readText,
  readWholeNumber,
} from './fields.ts';
import { type LeaseCommand, type LeaseId, MAX_LEASE_MS, type WriteLease } from './lease.ts';
import type { Plain } from './message-pack.ts';

export function leaseFields(command: LeaseCommand): Plain[] {
  const { code } = COMMANDS[command.type];
  switch (command.type) {
    case 'acquireLease':
      return [code, command.name, String(command.ttlMs), command.holder];
    case 'releaseLease':
      return [code, ...idFields(command)];
    case 'renewLeases':
      return [code, flatPairs(command.leases, idFields)];
    case 'advanceLeases':
      return [code, String(command.elapsedMs)];
  }
}

/** `next` returns the next field of the command. Returns null for the code of another command. */
export function readLeaseFields(code: unknown, next: () => unknown): LeaseCommand | null {
  switch (code) {
    case COMMANDS.acquireLease.code:
      return {
        type: 'acquireLease',
        name: readPath(next()),
        ttlMs: readMs(next()),
        holder: readText(next()),
      };
    case COMMANDS.releaseLease.code:
      return { type: 'releaseLease', ...readId(next(), next()) };
    case COMMANDS.renewLeases.code:
      return { type: 'renewLeases', leases: readPairs(next(), readId) };
    case COMMANDS.advanceLeases.code:
      return { type: 'advanceLeases', elapsedMs: readMs(next()) };
    default:
      return null;
  }
}

export function writeLeaseFields(lease: WriteLease): Plain[] {
  return [...idFields(lease), Number(lease.ownsValues)];
}

export function readWriteLease([name, token, ownsValues, ...rest]: readonly unknown[]): WriteLease {
  if (rest.length > 0) throw new CommandFormatError('the lease of a write must have 3 fields');
  return { ...readId(name, token), ownsValues: readFlag(ownsValues) };
}

function idFields({ name, token }: LeaseId): [string, string] {
  return [name, String(token)];
}

function readId(name: unknown, token: unknown): LeaseId {
  return { name: readPath(name), token: readWholeNumber(token) };
}

function readMs(value: unknown): number {
  const ms = readWholeNumber(value);
  if (ms > MAX_LEASE_MS) throw new CommandFormatError(`a lease cannot last for ${ms} ms`);
  return ms;
}
