import type { NetworkListener } from '../user-input/address.ts';
import type { GivenValue, SettingsSource } from './source.ts';

// This service replaces an older Go program, "the original Metad", which kept its data in etcd. The command lines and
// configuration files of that program are accepted here too.

/** The switches of the original Metad that have no meaning here. */
export const ORIGINAL_SWITCHES: readonly string[] = ['basic_auth', 'only_self', 'pprof'];
/** All settings of the original Metad that have no meaning here. Most of them say how to reach etcd. */
export const ORIGINAL_NAMES: readonly string[] = [
  ...ORIGINAL_SWITCHES,
  ...[
    'backend',
    'nodes',
    'prefix',
    'group',
    'client_ca_keys',
    'client_cert',
    'client_key',
    'username',
    'password',
  ],
];

/** Settings that both programs have, and for which the original Metad treats an empty value as not set. */
export const MAY_BE_EMPTY: readonly string[] = ['pid_file', 'log_level'];

const DEFAULT_ETCD = 'http://127.0.0.1:2379';

/** The flags of `metadctl import etcd`, by the original's setting. */
const IMPORT_FLAGS = {
  prefix: '--prefix',
  client_ca_keys: '--source-ca',
  client_cert: '--source-cert',
  client_key: '--source-key',
} as const;

/**
 * Checks the settings of the original Metad. A setting that points at etcd is an error, because the node would serve an
 * empty tree. So is a group without a listener, whose guests would get the mappings of the default network, and
 * `only_self`, which is a restriction. The other settings are ignored with a warning.
 */
export function checkOriginal(
  given: ReadonlyMap<string, GivenValue>,
  listeners: readonly NetworkListener[],
): Omit<SettingsSource, 'given'> {
  const textOf = (name: string): string => {
    const value = given.get(name)?.value ?? '';
    return typeof value === 'string' ? value : (Object.values(value)[0] ?? '');
  };
  const withOrigin = (name: string) => `${name} (${given.get(name)?.origin})`;
  const backend = textOf('backend').toLowerCase();
  if (!['', 'local', 'etcd', 'etcdv3'].includes(backend))
    return {
      errors: [`${withOrigin('backend')}: expected local, not ${JSON.stringify(backend)}`],
      warnings: [],
    };
  if (backend.startsWith('etcd') || (backend === '' && textOf('nodes') !== '')) {
    const error = [
      `${withOrigin(backend === '' ? 'nodes' : 'backend')}: this metad stores the data itself, and does not read etcd.`,
      'Start it with --backend local, and copy the data from etcd before clients use this node:',
      importCommand(textOf),
    ];
    return { errors: [error.join('\n    ')], warnings: [] };
  }
  const ignored = ORIGINAL_NAMES.filter(
    (name) => name !== 'backend' && !['', 'false'].includes(textOf(name)),
  );
  const group = textOf('group');
  const hasListener = ['', 'default'].includes(group) || listeners.some(({ network }) => network === group);
  const groupError =
    `${withOrigin('group')}: this metad has networks instead of groups, and the port in the setting listen serves the default network. ` +
    `If you imported the group as the network ${group}, serve it with --network_listen ${group}=HOST:PORT. ` +
    'If you imported it into the default network, or a proxy serves its network, remove the setting group';
  const onlySelfError = `${withOrigin('only_self')}: this metad also serves the paths outside /self that a client's mapping or rules allow; check those, and remove the setting`;
  return {
    errors: [...(hasListener ? [] : [groupError]), ...(ignored.includes('only_self') ? [onlySelfError] : [])],
    warnings: ignored.map(
      (name) => `${withOrigin(name)}: this setting of the original, etcd-based Metad has no effect`,
    ),
  };
}

/** Returns the command that copies the data from the etcd that these settings specify. */
function importCommand(textOf: (name: string) => string): string {
  const node = textOf('nodes').split(',')[0] || DEFAULT_ETCD;
  const hasTls = textOf('client_ca_keys') !== '' || textOf('client_cert') !== '';
  const words = ['metadctl', 'import', 'etcd', hasTls ? node.replace(/^(?:https?:\/\/)?/, 'https://') : node];
  for (const [name, flag] of Object.entries(IMPORT_FLAGS))
    if (textOf(name) !== '') words.push(flag, textOf(name));
  // The import turns each group of the original Metad into a network. This node's clients do not specify a network, so
  // their group must become the default network.
  if (!['', 'default'].includes(textOf('group'))) words.push('--group', `${textOf('group')}=default`);
  if (textOf('username') !== '')
    words.push('--source-user', textOf('username'), '--source-password-file', 'FILE');
  return words
    .map((word) => (/^[\w@%+=:,./-]+$/.test(word) ? word : `'${word.replaceAll("'", "'\\''")}'`))
    .join(' ');
}
