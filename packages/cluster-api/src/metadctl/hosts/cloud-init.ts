import { existsSync } from 'node:fs';
import { join } from 'node:path';
import type { MetadataTree, MetadataValue } from '@metad/metad-api/client';
import { CommandError, EXIT } from '../command/command-error.ts';
import { parseContent, readText } from '../command/document-file.ts';
import type { ManageSession } from '../command/manage-command.ts';
import { leavesOf } from '../command/output.ts';
import { type PlannedWrite, targetOf } from '../command/write.ts';
import { NODES } from './host-record.ts';
import { networkDataOf } from './network-data.ts';

/** A host with this key in its mapping can boot with cloud-init. */
export const SEED_KEY = '/cloud-init';

const TEXTS = ['user-data', 'vendor-data', 'network-config', 'network_data.json'];

export function seedPathOf(name: string): string {
  return `${NODES}/${name}${SEED_KEY}`;
}

/** Plans to replace everything that cloud-init gets on a host by the files in a folder. Null: no folder was given. */
export async function planSeed(
  name: string | null,
  folder: string | undefined,
  { client, signal }: ManageSession,
): Promise<PlannedWrite | null> {
  if (folder === undefined) return null;
  if (name === null)
    throw new CommandError('--cloud-init: this client has no data at /nodes/NAME', EXIT.usage);
  const path = seedPathOf(name);
  const value = readSeed(folder, name);
  const state = await client.data.get(path, { signal });
  const before = new Map(state.found ? leavesOf(state.value) : []);
  const after = new Map(leavesOf(value));
  const differences = [...new Set([...before.keys(), ...after.keys()])]
    .map((key) => ({ place: `${path}${key}`, from: before.get(key) ?? null, to: after.get(key) ?? null }))
    .filter(({ from, to }) => from !== to);
  return { differences, batch: { do: [{ post: targetOf('/v1/data', path), value }] } };
}

function readSeed(folder: string, name: string): MetadataTree {
  const texts = TEXTS.flatMap((file) => {
    const text = readFile(folder, file);
    return text === null ? [] : [[file, text] as const];
  });
  const metaData = readFile(folder, 'meta-data');
  if (texts.length === 0 && metaData === null)
    throw new CommandError(
      `${folder} has no file for cloud-init; write at least ${join(folder, 'user-data')}`,
    );
  const files: Record<string, string> = Object.fromEntries(texts);
  return {
    ...openStackNetwork(files['network-config'] ?? '', folder),
    ...files,
    'meta-data': { 'instance-id': name, 'local-hostname': name, ...parseMetaData(metaData ?? '', folder) },
  };
}

/** Translates `network-config`, unless the folder has a file for OpenStack already. */
function openStackNetwork(networkConfig: string, folder: string): MetadataTree {
  const name = 'network_data.json';
  if (networkConfig.trim() === '' || existsSync(join(folder, name))) return {};
  const file = join(folder, 'network-config');
  const translated = networkDataOf(parseContent(networkConfig, file));
  if (typeof translated === 'string') return { [name]: translated };
  throw new CommandError(
    `${file} can't be translated for OpenStack's data source (${translated.problem}); write ${join(folder, name)}, or leave it empty if no host uses that source`,
  );
}

/** Returns null if there is no such file. */
function readFile(folder: string, name: string): string | null {
  const file = join(folder, name);
  return existsSync(file) ? readText(file, file) : null;
}

function parseMetaData(text: string, folder: string): MetadataTree {
  const file = join(folder, 'meta-data');
  const document: MetadataValue = text.trim() === '' ? {} : parseContent(text, file);
  if (typeof document === 'object') return document;
  throw new CommandError(`${file} must be YAML with lines such as "instance-id: i-1"`);
}
