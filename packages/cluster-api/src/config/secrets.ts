import { readFileSync, realpathSync, type Stats, statSync } from 'node:fs';
import { dirname } from 'node:path';
import { withoutTokens } from '../process/hidden-secrets.ts';
import { reasonOf } from '../process/reason.ts';
import { unlessFailed } from '../process/unless-failed.ts';
import { isLoopback } from '../user-input/address.ts';
import { isToken, TOKEN_FORM } from '../user-input/values.ts';
import type { SettingsCheck } from './settings-check.ts';

/**
 * Checks the mode of a file with a secret. It is an error if every user can read the file, and a warning if the file
 * depends on its group or its directory to keep other users out. `origin` is the setting that names the file.
 */
export function checkFileMode(
  { fail, warn }: Pick<SettingsCheck, 'fail' | 'warn'>,
  origin: string,
  file: string,
): void {
  const stats = statsOf(file);
  const mode = stats && !isSharedByGroup(stats) ? modeIfNotPrivate(stats) : null;
  if (!stats || !mode) return;
  const isPublic =
    stats.isFile() && (stats.mode & OTHERS_READ) !== 0 && isOpenToOthers(dirname(realpathSync(file)));
  (isPublic ? fail : warn)(
    `${origin}: ${file} has mode ${mode}, so other users can read the secret in it; run chmod 600 ${file}`,
  );
}

/** Whether every user may enter this directory and all directories above it. */
function isOpenToOthers(directory: string): boolean {
  const parent = dirname(directory);
  return (statSync(directory).mode & OTHERS_ENTER) !== 0 && (parent === directory || isOpenToOthers(parent));
}

/** Returns a warning when other users can read a data directory, else null. metad creates it for its owner only. */
export function findDirectoryModeWarning(directory: string): string | null {
  const stats = statsOf(directory);
  const mode = stats && modeIfNotPrivate(stats);
  return (
    mode && `${directory} has mode ${mode}, so other users can read the data; run chmod -R go= ${directory}`
  );
}

const GROUP_AND_OTHERS = 0o077;

const GROUP_READ = 0o040;
const OTHERS_READ = 0o004;
const OTHERS_ENTER = 0o001;

/**
 * Whether the file belongs to another user, and its only other permission is read access for a group that this process
 * is in. Kubernetes mounts secrets that way.
 */
function isSharedByGroup({ mode, uid, gid }: Stats): boolean {
  const isInGroup = process.getgroups?.().includes(gid) ?? false;
  return (mode & GROUP_AND_OTHERS) === GROUP_READ && uid !== process.geteuid?.() && isInGroup;
}

/** Returns the mode as `chmod` writes it, if anyone but the owner has a permission. Else null. */
function modeIfNotPrivate({ mode }: Stats): string | null {
  return (mode & GROUP_AND_OTHERS) === 0 ? null : `0${(mode & 0o777).toString(8).padStart(3, '0')}`;
}

/** The caller opens the file as well, and reports an error. */
function statsOf(path: string): Stats | null {
  return unlessFailed(() => statSync(path)) ?? null;
}

/**
 * The settings that hold a secret: the cluster token, the manage token, and the secret with which OpenStack's metadata
 * proxy signs instance ids. This file calls all three tokens.
 */
type TokenName = 'cluster_token' | 'manage_token' | 'neutron_secret';

/** The settings that name a file with tokens. */
export const TOKEN_FILES = ['cluster_token_file', 'manage_token_file', 'neutron_secret_file'] as const;

/** A shorter token is an error if other machines can reach its port, and otherwise a warning. */
const MIN_TOKEN_LENGTH = 16;
const PORT_OF = {
  cluster_token: 'listen_cluster',
  manage_token: 'listen_manage',
  neutron_secret: 'listen',
} as const;

/**
 * Returns the tokens from the setting or from its file; see {@link readTokenFile}. Reports tokens that are not safe.
 */
export function readTokens(check: SettingsCheck, name: TokenName): readonly string[] {
  const { settings, originOf, withOrigin, fail, warn } = check;
  const file = `${name}_file` as const;
  const isInFile = settings[file] !== null;
  const token = settings[name];
  const tokens = isInFile ? readGivenFile(check, name) : token === null ? [] : [token];
  if (!isInFile && token !== null && originOf(name).startsWith('--')) {
    warn(
      `${withOrigin(name)}: other users of this machine can see this secret in the list of processes; use --${file}`,
    );
  }
  if (tokens.some(({ length }) => length < MIN_TOKEN_LENGTH)) {
    const given = withOrigin(isInFile ? file : name);
    (settings.insecure || isLoopback(settings[PORT_OF[name]]) ? warn : fail)(
      `${given}: a token with fewer than ${MIN_TOKEN_LENGTH} characters can be guessed; ` +
        'create a new one with openssl rand -hex 32',
    );
  }
  return tokens;
}

function readGivenFile(
  { settings, withOrigin, fail, warn }: SettingsCheck,
  name: TokenName,
): readonly string[] {
  const setting = `${name}_file` as const;
  const file = settings[setting] ?? '';
  if (settings[name] !== null)
    fail(`${withOrigin(setting)} and ${withOrigin(name)}: use only one of these settings`);
  const tokens = readTokenFile(file);
  if (typeof tokens === 'string') {
    fail(`${withOrigin(setting)}: ${tokens}`);
    return [];
  }
  checkFileMode({ fail, warn }, withOrigin(setting), file);
  return tokens;
}

/**
 * Reads one or two tokens from a file, one per line. A node sends the first and accepts both, so that the token of a
 * running cluster can be rotated. Returns an error message if the file can't be used.
 */
export function readTokenFile(file: string): readonly string[] | string {
  let text: string;
  try {
    text = readFileSync(file, 'utf8');
  } catch (error) {
    if (withoutTokens(file) === file) return `cannot read the file: ${reasonOf(error)}`;
    return 'cannot read the file: this looks like a token; save it in a file, and give the name of that file';
  }
  const tokens = text.trim().split(/\s*\n\s*/);
  if (tokens.length <= MAX_TOKENS && tokens.every(isToken)) return tokens;
  return `expected ${file} to contain ${TOKEN_FORM}, and at most one more token on the next line`;
}

/** During a rotation: the new token and the old token. */
const MAX_TOKENS = 2;

const STRONG_TOKEN_BITS = 128;

/**
 * Whether a token is long enough to contain 128 random bits. Without certificates, links between nodes are encrypted
 * with a key that is derived from the cluster token, so an attacker who records a connection could find a weaker token
 * by brute force.
 */
export function isStrongToken(token: string): boolean {
  const bitsPerCharacter = /^[0-9a-f]*$/i.test(token) ? 4 : 6;
  return token.length * bitsPerCharacter >= STRONG_TOKEN_BITS;
}
