import * as fc from 'fast-check';

export const NETWORKS = ['red', 'blue'] as const;
export const IPS = NETWORKS.flatMap((network) => [`10.0.0.1@${network}`, `10.0.0.2@${network}`]);
const MACS = NETWORKS.map((network) => `52:54:00:00:00:01@${network}`);
export const ADDRESSES = [...IPS, ...MACS];
export const HOSTS = ['db', 'web'] as const;
/** Shared by both tenants. Operators forbid it to some machines. */
export const GUARDED = '/roles/web/secret';

/**
 * A line for metadctl. The model fills in `SECRET` (a new value), `FILES` (a folder with it as user-data), `BACK:N` (the
 * version N before the newest), `HAS:HOST` (one of its addresses), and `FILE:JSON` (a file for `apply`).
 */
export type Command = string;

type Word = string | fc.Arbitrary<string>;

const one = fc.constantFrom;
const line = (...words: readonly Word[]): fc.Arbitrary<Command> =>
  fc
    .tuple(...words.map((word) => (typeof word === 'string' ? fc.constant(word) : word)))
    .map((all) => all.filter(Boolean).join(' '));

const host = one(...HOSTS);
const address = one(...ADDRESSES);
const network = one(...NETWORKS);
const own = host.map((name) => `HAS:${name}`);
const range = fc.tuple(one(24, 16), network).map(([bits, name]) => `10.0.0.0/${bits}@${name}`);
const password = host.map((name) => `/nodes/${name}/password`);
const tenant = one('', '--tenant red', '--tenant blue');
const role = one('--path role=/roles/web', '--path role=/sites/a,/roles/web');
const forbid = one(`--forbid ${GUARDED}`, '--forbid /roles/*/secret');
const grant = fc.oneof(
  role,
  line(role, forbid),
  host.map((name) => `--path peer=/nodes/${name}`).chain((peer) => one(peer, `${peer} --expose`)),
);
const definition = fc
  .record(
    {
      addresses: fc.subarray(IPS, { maxLength: 2 }),
      macs: fc.subarray(MACS, { maxLength: 1 }),
      tenant: network,
      rules: fc.subarray([{ allow: '/roles/web' }, { forbid: GUARDED }]),
    },
    { requiredKeys: ['addresses'] },
  )
  .chain((members) => host.map((name) => `FILE:${JSON.stringify({ hosts: { [name]: members } })}`));
const back = fc.nat(4).map((count) => `BACK:${count}`);

const weighted = (...choices: readonly (readonly [number, fc.Arbitrary<Command[]>])[]) =>
  fc.oneof(...choices.map(([weight, arbitrary]) => ({ weight, arbitrary })));
const single = (...words: readonly Word[]) => line(...words).map((command) => [command]);

/** Each run begins with one of these, so that its first commands meet hosts. */
export const openings: fc.Arbitrary<Command[]> = fc
  .tuple(address, one('', '--tenant blue'))
  .map(([further, blue]) => [
    'host add db 10.0.0.1@red --tenant red --path role=/roles/web --cloud-init FILES',
    'put /nodes/db/password SECRET',
    `host add db ${further}`,
    `host add web 10.0.0.2@blue ${blue} --path role=/roles/web`.replace('  ', ' '),
  ]);

/** One command, or a few that usually come together. */
export const commands: fc.Arbitrary<Command[]> = weighted(
  [
    5,
    single(
      'host add',
      host,
      address,
      tenant,
      fc.oneof(one('', '--cloud-init FILES', '--take-over', '--take-data'), role, grant),
    ),
  ],
  [2, single('host add', host, '--network', network, one('', '--path role=/roles/web'))],
  [
    3,
    single(
      'host edit',
      fc.oneof(host, own),
      fc.oneof(forbid, forbid, grant, one(`--remove-rule ${GUARDED}`)),
    ),
  ],
  [
    2,
    single(
      'host edit',
      host,
      fc.oneof(
        line('--address', address),
        line('--network', network),
        line('--tenant', network, '--take-data'),
      ),
    ),
  ],
  [3, single('host bind', host, address)],
  [3, host.map((name) => [`host release ${name} HAS:${name}`])],
  [
    3,
    fc
      .tuple(host, address)
      .map(([name, to]) => [
        `host edit HAS:${name} --forbid ${GUARDED}`,
        `host release ${name} HAS:${name}`,
        `host bind ${name} ${to}`,
      ]),
  ],
  [
    1,
    fc
      .tuple(host, address)
      .map(([name, to]) => [`host release ${name} HAS:${name}`, `host edit ${name} --address ${to}`]),
  ],
  [2, single('host remove', fc.oneof(host, own), one('', '', '--data'))],
  [
    2,
    fc
      .tuple(host, network, one(1, 2))
      .map(([name, to, last]) => [
        `host remove ${name}`,
        `delete /nodes/${name}`,
        `host add ${name} --network ${to}`,
        'undo BACK:1 --yes',
        `host bind ${name} 10.0.0.${last}@${to}`,
      ]),
  ],
  [2, single('apply', definition, '--yes', one('', '--take-over'))],
  [2, single('range replace', range, fc.oneof(grant, one('--forbid /')))],
  [1, single('range remove', range)],
  [
    2,
    single(
      'network set',
      network,
      one('--hold_unregistered', '--hold_unregistered', '--reports'),
      one('true', 'false'),
    ),
  ],
  [4, single('put', password, 'SECRET')],
  [1, single('put', one('/sites/a/ntp', '/roles/web/ntp'), 'SECRET')],
  [1, single('delete', password)],
  [1, password.map((path) => [`put ${path}/path x`, `erase ${path}`, `delete ${path}/path`])],
  [1, single('erase', password)],
  [3, single('undo', back, '--yes', one('', '', '--overwrite', '--overwrite --expose'))],
);
