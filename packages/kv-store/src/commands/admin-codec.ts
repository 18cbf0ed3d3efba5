import type { AdminCommand } from './admin.ts';
import { COMMANDS } from './command-table.ts';
import { CommandFormatError, readFlag, readList, readPath, readText, readWholeNumber } from './fields.ts';
import { type Issuer, SIGNING_ALGORITHMS, type SigningAlgorithm } from './issuer.ts';
import { leaseFields, readLeaseFields } from './lease-codec.ts';
import type { Plain } from './message-pack.ts';

/**
 * Encodes an AdminCommand: an erase, a command on leases or the records of backups, or one of these commands on the issuer of
 * identity tokens (JWTs that name a host) and its signing keys:
 *
 * - `setIssuer` sets the issuer's URL, algorithms and periods. An empty list stands for null, which turns identity off.
 * - `addKey` publishes a voter's key. `follows` is the id of the key after which it starts to sign; empty = at once.
 * - `retireKeys` makes all keys stop signing, but they stay published, so their tokens stay valid.
 * - `withdrawKey` removes a key from the published set, so verifiers refuse its tokens.
 * - `redateKeys` adjusts the dates of the keys after the cluster's time was corrected.
 *
 * Numbers are strings of decimal digits. Equal commands must have equal bytes, and MessagePack has several forms for an
 * integer above 127.
 */
export function adminFields(command: AdminCommand): Plain[] {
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
    case 'erase':
      return [code, command.path];
    case 'recordBackup':
      return [code, command.value];
    case 'recordBackupPlace':
      return [code, command.place, command.value, Number(command.isScheduled)];
    case 'retireBackupPlace':
      return [code, command.place];
    default:
      return leaseFields(command);
  }
}

/**
 * Decodes an AdminCommand. `next` returns the next field of the command. Returns null for the code of another
 * command. Throws a CommandFormatError.
 */
export function readAdminFields(code: unknown, next: () => unknown): AdminCommand | null {
  switch (code) {
    case COMMANDS.setIssuer.code:
      return { type: 'setIssuer', issuer: readIssuer(readList(next())) };
    case COMMANDS.addKey.code:
      return {
        type: 'addKey',
        id: readText(next()),
        node: readWholeNumber(next()),
        algorithm: readAlgorithm(next()),
        publicKey: readText(next()),
        follows: readText(next()),
      };
    case COMMANDS.retireKeys.code:
      return { type: 'retireKeys', afterSeconds: readWholeNumber(next()) };
    case COMMANDS.redateKeys.code:
      return { type: 'redateKeys' };
    case COMMANDS.withdrawKey.code:
      return { type: 'withdrawKey', id: readText(next()) };
    case COMMANDS.erase.code:
      return { type: 'erase', path: readPath(next()) };
    case COMMANDS.recordBackup.code:
      return { type: 'recordBackup', value: readText(next()) };
    case COMMANDS.recordBackupPlace.code:
      return {
        type: 'recordBackupPlace',
        place: readText(next()),
        value: readText(next()),
        isScheduled: readFlag(next()),
      };
    case COMMANDS.retireBackupPlace.code:
      return { type: 'retireBackupPlace', place: readText(next()) };
    default:
      return readLeaseFields(code, next);
  }
}

function readIssuer(fields: readonly unknown[]): Issuer | null {
  if (fields.length === 0) return null;
  const [url, lifetime, rotation, ...algorithms] = fields;
  if (algorithms.length === 0)
    throw new CommandFormatError('an issuer of identity tokens must have at least one signing algorithm');
  return {
    url: readText(url),
    algorithms: algorithms.map(readAlgorithm),
    lifetimeSeconds: readWholeNumber(lifetime),
    rotationSeconds: readWholeNumber(rotation),
  };
}

function readAlgorithm(value: unknown): SigningAlgorithm {
  const algorithm = SIGNING_ALGORITHMS.find((one) => one === value);
  if (algorithm === undefined) throw new CommandFormatError('unknown signing algorithm');
  return algorithm;
}
