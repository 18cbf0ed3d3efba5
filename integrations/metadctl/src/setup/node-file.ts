import { createPrivateKey, X509Certificate } from 'node:crypto';
import { join } from 'node:path';
import { nameOfFile, readTokenFile, readUserText, unlessFailed } from '@metad/cluster-api/internal';
import { dump, load, YAMLException } from 'js-yaml';
import { z } from 'zod';
import { CommandError } from '../framework/command-error.ts';

// The one file that a machine needs to become a node. `init` writes it, and `setup` installs it.

export const MAX_NODE_FILE_BYTES = 1024 * 1024;

/** How `setup -` calls its file in messages. */
export const NAME_OF_STDIN = "the node's file";

/** `setup` runs as root, so a file must not choose other paths. */
const FILE_NAME = /^(ca\.crt|(cluster|manage)-token|node-\d+\.(crt|key))$/;

const NODE_FILE = z.object({
  /** The id of the cluster, once it exists. With it, a machine that was reinstalled may keep its data directory. */
  cluster: z.string().optional(),
  /** The text of metad.yaml. */
  settings: z.string(),
  /** The texts of the files beside metad.yaml, by their names. */
  files: z.record(z.string().regex(FILE_NAME), z.string()).refine((files) => 'cluster-token' in files),
});
export type NodeFile = z.output<typeof NODE_FILE>;

const HEADER = `# Install this on its machine with: metadctl setup FILE
# Keep it secret: it has the node's key and the cluster's tokens.
# You may add settings before that. "metadctl init" keeps them, and renews the copies below "files".
`;

export function formatNodeFile(file: NodeFile): string {
  return HEADER + dump(file, { lineWidth: -1 });
}

/** Reads a file, or standard input for `-`. The errors quote nothing, because any line may be a secret. */
export function readNodeFile(path: string): NodeFile {
  const text = readUserText(path, MAX_NODE_FILE_BYTES);
  try {
    return NODE_FILE.parse(load(text));
  } catch (error) {
    const line = error instanceof YAMLException ? error.mark?.line : undefined;
    const fault = line === undefined ? 'is not a node setup file' : `has invalid YAML in line ${line + 1}`;
    throw new CommandError(`${nameOfFile(path)} ${fault}; expected a setup-ID.yaml from metadctl init`);
  }
}

/**
 * Like {@link readNodeFile}, but refuses a file that was cut off, which is often still valid YAML. `setup` never replaces a
 * key, so a broken one would stay. The node's key is the end of the file.
 */
export function readWholeNodeFile(path: string): NodeFile {
  const file = readNodeFile(path);
  if (hasKeyOfCertificate(file)) return file;
  throw new CommandError(
    `${nameOfFile(path)} is truncated or damaged: the private key for the node's certificate is missing. Copy the file again`,
  );
}

/** Whether the file `cluster-token` of a directory has a token of `text`. Each has two during a rotation. */
export function sharesClusterToken(directory: string, text = ''): boolean {
  const tokens = readTokenFile(join(directory, 'cluster-token'));
  return typeof tokens !== 'string' && text.split(/\s+/).some((token) => tokens.includes(token));
}

function hasKeyOfCertificate({ files }: NodeFile): boolean {
  const ending = (end: string): string =>
    Object.entries(files).find(([name]) => name.startsWith('node-') && name.endsWith(end))?.[1] ?? '';
  const check = () => new X509Certificate(ending('.crt')).checkPrivateKey(createPrivateKey(ending('.key')));
  return unlessFailed(check) ?? false;
}
