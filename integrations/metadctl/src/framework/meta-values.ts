import { isDeepStrictEqual } from 'node:util';
import { escapeCharacter } from '@metad/metad-api/internal';
import { readMetaData } from '@metad/metad-api/internal/vm';
import { InvalidArgumentError } from 'commander';
import { isMap, isScalar, parseDocument } from 'yaml';
import { formatYaml } from '../../../operator-shared/src/files/format-yaml.ts';
import { CommandError } from './command-error.ts';

/** Top-level keys of a host's meta-data, from `--meta` or a table. An empty text removes its key. */
export type MetaValues = ReadonlyMap<string, string>;

export function parseMetaKey(key: string): string {
  if (key === 'instance-id')
    throw new InvalidArgumentError('Set the instance-id with metadctl host edit --instance-id.');
  if (/^[a-z_][\w-]{0,62}$/i.test(key)) return key;
  throw new InvalidArgumentError(
    'A key has up to 63 letters, digits, "_" and "-", and starts with a letter or "_".',
  );
}

export function collectMeta(text: string, others: MetaValues = new Map()): MetaValues {
  const [key = '', value] = text.split(/=(.*)/s, 2);
  if (value === undefined) throw new InvalidArgumentError('Expected KEY=VALUE, or KEY= to remove the key.');
  return new Map([...others, [parseMetaKey(key), value]]);
}

/** Returns a meta-data with these values. All other bytes stay as they are. Throws a CommandError. */
export function withMetaValues(host: string, file: Uint8Array, values: MetaValues): Buffer {
  const fieldsOf = (bytes: Buffer) => {
    const read = readMetaData(bytes);
    if (read.type === 'ok') return read.value.fields;
    throw new CommandError(`cannot set meta-data values for ${host}: its ${read.problem.message}`);
  };
  let bytes = Buffer.from(file);
  for (const [key, value] of values) {
    const wanted = new Map(fieldsOf(bytes));
    if (wanted.get(key) === (value || undefined)) continue;
    if (value === '') wanted.delete(key);
    else wanted.set(key, value);
    bytes = Buffer.from(withValue(bytes.toString(), key, value));
    // Anchors, merge keys and other rare forms can give an edit another meaning.
    if (!isDeepStrictEqual(new Map(fieldsOf(bytes)), wanted))
      throw new CommandError(
        `cannot change only ${key} in the meta-data of ${host} without affecting other keys; replace the whole file with --cloud-init`,
      );
  }
  return bytes;
}

/** Returns the top-level keys in which two meta-data differ. An absent or invalid file has no keys. */
export function changedMetaKeys(before: Uint8Array | undefined, after: Uint8Array | undefined): string[] {
  const fieldsOf = (file: Uint8Array | undefined): ReadonlyMap<string, unknown> => {
    const read = readMetaData(Buffer.from(file ?? []));
    return read.type === 'ok' ? read.value.fields : new Map();
  };
  const [from, to] = [fieldsOf(before), fieldsOf(after)];
  return [...new Set([...from.keys(), ...to.keys()])].filter(
    (key) => !isDeepStrictEqual(from.get(key), to.get(key)),
  );
}

function withValue(text: string, key: string, value: string): string {
  const { contents } = parseDocument(text, { schema: 'failsafe', uniqueKeys: false });
  const map = isMap(contents) ? contents : null;
  const quoted = JSON.stringify(value).replace(
    // cloud-init's parser refuses these, or takes them for line breaks.
    /[\x7f-\x9f\u2028\u2029\ufeff\ufffe\uffff]/g,
    escapeCharacter,
  );
  const entry = `${map?.flow ? `"${key}"` : formatYaml(key).trim()}: ${quoted}`;
  const pair = map?.items.findLast((one) => isScalar(one.key) && one.key.value === key);
  const head = text.slice(0, pair?.key.range[0] ?? map?.range[0] ?? 0);
  if (pair === undefined) {
    if (map?.flow) return `${head}{${entry}${map.items.length > 0 ? ', ' : ''}${text.slice(head.length + 1)}`;
    const indent = head.slice(head.lastIndexOf('\n') + 1).replace(/[^ ].*/, '');
    return `${text}${text === '' || text.endsWith('\n') ? '' : '\n'}${indent}${entry}\n`;
  }
  const tail = text.slice(text.slice(0, (pair.value ?? pair.key).range[1]).trimEnd().length);
  if (value !== '') return head + entry + tail;
  if (!map?.flow) return head.replace(/ +$/, '') + tail.replace(/^[ \t]*\r?\n?/, '');
  return /^\s*,/.test(tail) ? head + tail.replace(/^\s*,\s*/, '') : head.replace(/,\s*$/, '') + tail;
}
