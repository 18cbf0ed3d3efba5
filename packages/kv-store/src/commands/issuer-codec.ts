import { unreachable } from '@metad/raft-core';
import { COMMANDS } from './command-table.ts';
import { CommandFormatError, readList, readText } from './fields.ts';
import { type Issuer, type IssuerCommand, SIGNING_ALGORITHMS, type SigningAlgorithm } from './issuer.ts';
import type { Plain } from './message-pack.ts';

/**
 * Encodes a command on the issuer. Numbers are decimal digits, as MessagePack has several forms for integers above 127.
 */
export function issuerFields(command: IssuerCommand): Plain[] {
  const { code } = COMMANDS[command.type];
  switch (command.type) {
    case 'setIssuer': {
      if (command.issuer === null) return [code, []];
      const { url, algorithms, lifetimeSeconds, rotationSeconds } = command.issuer;
      return [code, [url, String(lifetimeSeconds), String(rotationSeconds), ...algorithms]];
    }
    case 'addKey':
      return [code, command.id, String(command.node), command.algorithm, command.publicKey, command.follows];
    case 'retireKeys':
      return [code, String(command.afterSeconds)];
    case 'redateKeys':
      return [code];
    case 'withdrawKey':
      return [code, command.id];
    default:
      return unreachable(command);
  }
}

/** Decodes a command on the issuer. Returns null for the code of another command. Throws a CommandFormatError. */
export function readIssuerFields(code: unknown, next: () => unknown): IssuerCommand | null {
  switch (code) {
    case COMMANDS.setIssuer.code:
      return { type: 'setIssuer', issuer: readIssuer(readList(next())) };
    case COMMANDS.addKey.code:
      return {
        type: 'addKey',
        id: readText(next()),
        node: readCount(next()),
        algorithm: readAlgorithm(next()),
        publicKey: readText(next()),
        follows: readText(next()),
      };
    case COMMANDS.retireKeys.code:
      return { type: 'retireKeys', afterSeconds: readCount(next()) };
    case COMMANDS.redateKeys.code:
      return { type: 'redateKeys' };
    case COMMANDS.withdrawKey.code:
      return { type: 'withdrawKey', id: readText(next()) };
    default:
      return null;
  }
}

function readIssuer(fields: readonly unknown[]): Issuer | null {
  if (fields.length === 0) return null;
  const [url, lifetime, rotation, ...algorithms] = fields;
  if (algorithms.length === 0) throw new CommandFormatError('an issuer needs an algorithm');
  return {
    url: readText(url),
    algorithms: algorithms.map(readAlgorithm),
    lifetimeSeconds: readCount(lifetime),
    rotationSeconds: readCount(rotation),
  };
}

function readAlgorithm(value: unknown): SigningAlgorithm {
  const algorithm = SIGNING_ALGORITHMS.find((one) => one === value);
  if (algorithm === undefined) throw new CommandFormatError('unknown signing algorithm');
  return algorithm;
}

function readCount(value: unknown): number {
  const count = Number(value);
  if (Number.isSafeInteger(count) && count >= 0 && String(count) === value) return count;
  throw new CommandFormatError('expected a whole number');
}
