import type { AccessRule, ContentCommand, Leaf } from '@metad/kv-store';
import * as fc from 'fast-check';
import { addGateway, VM_UUID } from './test-gateway.ts';

/** The inputs of the wait model. Each world is small, so that random commands and waits meet often. */
export interface World {
  readonly name: string;
  readonly clients: readonly string[];
  readonly queries: readonly string[];
  readonly start: fc.Arbitrary<readonly ContentCommand[]>;
  readonly command: fc.Arbitrary<ContentCommand>;
}

type Commands = fc.Arbitrary<ContentCommand>;
type Texts = fc.Arbitrary<string>;

const oneOf = (words: string): Texts => fc.constantFrom(...words.split(' '));
const often = (weight: number, arbitrary: Commands) => ({ weight, arbitrary });
const layersOf = (target: Texts): Texts =>
  fc.array(target, { minLength: 1, maxLength: 3 }).map((list) => JSON.stringify(list));

function rulesOf(path: Texts) {
  return fc.uniqueArray(fc.record({ path, mode: fc.constantFrom(0, 1) }), {
    selector: (one) => one.path,
    maxLength: 3,
  });
}

function writes(path: Texts, count: fc.ArrayConstraints): Commands {
  return fc
    .array(fc.tuple(path, oneOf('1 2')), count)
    .map((leaves) => ({ type: 'merge', tree: 'data', leaves }));
}

function dataChanges(path: Texts): Commands {
  return fc.oneof(
    often(2, writes(path, { maxLength: 2 })),
    fc
      .array(path, { minLength: 1, maxLength: 2 })
      .map((paths): ContentCommand => ({ type: 'delete', tree: 'data', paths })),
  );
}

function mapped(...leaves: Leaf[]): ContentCommand {
  return { type: 'merge', tree: 'mapping', leaves };
}

const key = oneOf('/k /g/m /g/n /cloud-init');

function clientChanges(clients: readonly string[], target: Texts, rulePath: Texts): Commands {
  const client = fc.constantFrom(...clients);
  return fc.oneof<Commands[]>(
    fc.tuple(client, rulesOf(rulePath)).map((rules) => ({ type: 'setRules', rules: [rules] })),
    client.map((one) => ({ type: 'deleteRules', hosts: [one] })),
    fc.tuple(client, key, target).map(([one, name, to]) => mapped([`/${one}${name}`, to])),
    fc
      .tuple(client, fc.constantFrom('', '/k', '/g', '/cloud-init'))
      .map(([one, name]) => ({ type: 'delete', tree: 'mapping', paths: [`/${one}${name}`] })),
  );
}

const PAIR = ['10.1.0.1', '10.1.0.2'];
const path = oneOf('/a /a/b /a/b/c /a/d /self/z /x /x/y /latest/user-data /a/meta-data/instance-id');
const target = oneOf('/ /a /a/b /x /self/z /none/');
const rulePath = oneOf('/ /a /a/* /a/b /*/b /x');

const MAPPINGS: World = {
  name: 'mappings and rules',
  clients: PAIR,
  queries: '/ /a /a/b /a/b/c /self /self/k /self/g/m /self/k/b /x /latest/user-data'.split(' '),
  start: fc.constant([]),
  command: fc.oneof(often(3, dataChanges(path)), often(2, clientChanges(PAIR, target, rulePath))),
};

const layerPath = fc
  .tuple(oneOf('/a /x /self'), oneOf('/b /b/0 /b/1 /b/2 /b/c /b/0/c /b/1/0 /b-c /0 /d'))
  .map((parts) => parts.join(''));

const LAYERS: World = {
  name: 'layers',
  clients: PAIR,
  queries: '/ /self /self/k /self/k/b /self/k/b/1 /self/k/b/c /self/k/d'.split(' '),
  start: writes(layerPath, { minLength: 6, maxLength: 14 }).map((data) => [
    data,
    mapped(['/10.1.0.1/k', '["/a","/x"]'], ['/10.1.0.2/k', '["/self","/x","/a"]']),
    {
      type: 'setRules',
      rules: [
        [
          '10.1.0.2',
          [
            { path: '/', mode: 1 },
            { path: '/a/b/1', mode: 0 },
          ],
        ],
      ],
    },
  ]),
  command: fc.oneof(
    often(6, dataChanges(layerPath)),
    clientChanges(PAIR, layersOf(oneOf('/ /a /a/b /x /self')), oneOf('/ /a /x /*/b /x/b/0 /x/b/c')),
  ),
};

const IPS = ['10.1.0.1', '10.1.0.1@red', 'fd00::1@red'];
const MAC = '52:54:00:00:00:01@red';
const TENANTS = [...IPS, MAC];
const address = fc.constantFrom(...TENANTS);
const name = oneOf('web db');
const grant = fc.record({
  mapping: fc.uniqueArray(fc.tuple(key, fc.oneof(target, layersOf(target))), { selector: ([one]) => one }),
  rules: fc.option(rulesOf(rulePath), { freq: 2 }),
});
const range = oneOf('10.0.0.0/8 10.1.0.0/31 10.1.0.2/31 0.0.0.0/0@red 10.1.0.0/24@red fd00::/64@red');
const rangeChanges: Commands = fc
  .tuple(range, fc.option(grant))
  .map(([name, grant]) => ({ type: 'setRange', name, grant }));
const hostParts = fc.record(
  {
    addresses: fc.uniqueArray(fc.constantFrom(...IPS), { maxLength: 2 }),
    macs: fc.subarray([MAC]),
    files: fc.array(fc.tuple(oneOf('user-data vendor-data'), oneOf('b25l dHdv')), { maxLength: 1 }),
  },
  { requiredKeys: [] },
);
const hostChanges = fc.oneof(
  often(
    3,
    fc.tuple(name, hostParts, fc.option(grant)).map(([name, parts, grant]) => ({
      type: 'putHost',
      name,
      creates: true,
      takesOver: true,
      ...parts,
      ...grant,
    })),
  ),
  name.map((name): ContentCommand => ({ type: 'deleteHost', name })),
  fc.tuple(name, address).map(
    ([name, address]): ContentCommand => ({
      type: 'bindAddress',
      name,
      address,
      takesOver: true,
      addsNetwork: true,
    }),
  ),
  fc
    .tuple(name, address)
    .map(([name, address]): ContentCommand => ({ type: 'releaseAddress', name, address })),
);

const HOSTS: World = {
  name: 'hosts, networks and ranges',
  clients: TENANTS,
  queries: '/ /a /self /self/k /latest/user-data'.split(' '),
  start: fc.tuple(
    fc.constant(addGateway('red')),
    writes(path, { minLength: 5 }),
    rangeChanges,
    rangeChanges,
    hostChanges,
  ),
  command: fc.oneof(
    dataChanges(path),
    often(2, rangeChanges),
    often(2, hostChanges),
    clientChanges(TENANTS, target, rulePath),
  ),
};

const profile = oneOf('p q');
const profilePath = fc
  .tuple(oneOf('/profiles/p /profiles/q'), oneOf('/b /b/c /d'))
  .map((parts) => parts.join(''));
const profileTarget = oneOf('/a /profiles /profiles/q');
const profileRulePath = oneOf('/ /a /profiles /profiles/p /profiles/*/b /*/q/d /profiles/q/b/c');
const bootFiles = fc.uniqueArray(
  fc.oneof(
    fc.tuple(oneOf('user-data user-data vendor-data'), oneOf('#!one #!two #!three other').map(btoa)),
    fc.tuple(fc.constant('meta-data'), fc.constantFrom('zone: a', 'zone: b', 'role: c').map(btoa)),
  ),
  { selector: ([file]) => file, maxLength: 2 },
);
const putProfile = (name: Texts): Commands =>
  fc.record({ type: fc.constant('putProfile'), name, files: bootFiles, merge: fc.boolean() });
const put = {
  type: fc.constant('putHost' as const),
  creates: fc.constant(true),
  takesOver: fc.constant(true),
};
const list = fc.shuffledSubarray(['p', 'q']);
const lease = { name, address: fc.constantFrom(...PAIR) };

/** One host has only its profiles, so no row of a mapping or of rules tells of its changes. */
export const PROFILES: World = {
  name: 'profiles',
  clients: PAIR,
  queries: '/ /self /self/profile /self/profile/b /profiles/p /latest/user-data'.split(' '),
  start: fc
    .tuple(writes(profilePath, { minLength: 4 }), putProfile(oneOf('p')), putProfile(oneOf('q')))
    .map((first) => {
      const host = { type: 'putHost', creates: true, takesOver: true } as const;
      return [
        ...first,
        { ...host, name: 'web', addresses: ['10.1.0.1'], profiles: ['p', 'q'], rules: [] },
        { ...host, name: 'db', addresses: ['10.1.0.2'], profiles: ['p'], mapping: [] },
      ];
    }),
  command: fc.oneof(
    often(4, dataChanges(fc.oneof(profilePath, profilePath, oneOf('/a/b')))),
    often(4, putProfile(profile)),
    often(2, fc.record({ type: fc.constant('putProfile'), name: profile, merge: fc.boolean() })),
    fc.record({ ...put, name, merge: fc.boolean() }),
    often(4, fc.record({ ...put, name, profiles: list })),
    often(2, clientChanges(PAIR, profileTarget, profileRulePath)),
    fc.record({ ...put, name, files: bootFiles }),
    fc.record({ ...put, name, rules: fc.option(rulesOf(profileRulePath)) }),
    fc.record({ ...put, name, addresses: fc.subarray(PAIR), profiles: list }),
    fc.oneof<Commands[]>(
      fc.record({ type: fc.constant('deleteProfile'), name: profile }),
      fc.record({ type: fc.constant('deleteHost'), name }),
      fc.record({ type: fc.constant('releaseAddress'), ...lease }),
      fc.record({
        type: fc.constant('bindAddress'),
        ...lease,
        takesOver: put.takesOver,
        addsNetwork: put.creates,
      }),
    ),
  ),
};

const NICS = [MAC, '52:54:00:00:00:02@red'];
const nic = fc.constantFrom(...NICS);
const enrolling = (settings: object): ContentCommand => ({
  type: 'setNetwork',
  name: 'red',
  value: JSON.stringify(settings),
});

/** No query is a boot path, so only commands enroll. The models have one VM for each NIC: see enroller.model.test.ts. */
const ENROLLMENT: World = {
  name: 'enrollment',
  clients: NICS,
  queries: '/ /self /self/profile /self/profile/b /profiles/q'.split(' '),
  start: fc
    .tuple(writes(profilePath, { minLength: 4 }), putProfile(oneOf('p')), putProfile(oneOf('q')))
    .map((first) => [addGateway('red'), ...first, enrolling({ enroll: ['p'], enrollChoices: ['q'] })]),
  command: fc.oneof(
    often(3, dataChanges(profilePath)),
    often(
      3,
      fc.tuple(fc.shuffledSubarray(NICS, { minLength: 1 }), list).map(([nics, tags]) => ({
        ...({ type: 'enrollHost', network: 'red', uuid: VM_UUID, vm: 'vm', files: [] } as const),
        nics,
        tags,
      })),
    ),
    fc.record({ enroll: list, enrollChoices: list }).map(enrolling),
    fc.record({ ...put, name, macs: fc.tuple(nic), profiles: list }),
    fc.record({ type: fc.constant('deleteHost'), name }),
  ),
};

export const WORLDS = [MAPPINGS, LAYERS, HOSTS, PROFILES, ENROLLMENT];

const deepName = oneOf('b b c 0 1 __proto__ b-c');
const deepPath = fc
  .tuple(oneOf('/a /a /x /x /self'), fc.array(deepName, { maxLength: 3 }))
  .map(([top, names]) => [top, ...names].join('/'));
const deepRulePath = oneOf('/ /a /x /a/b /*/b /a/*/c /x/0 /*/*/__proto__ /x/b/b');

/** The second client may read everything except some names in the middle of branches. */
function deepWorld(name: string, keys: readonly Leaf[]): World {
  const mappings = PAIR.flatMap((client) => keys.map(([key, to]): Leaf => [`/${client}${key}`, to]));
  const rules: AccessRule[] = [
    { path: '/', mode: 1 },
    ...['/a/*/c', '/x/b/0', '/x/c'].map((path) => ({ path, mode: 0 as const })),
  ];
  return {
    name,
    clients: PAIR,
    queries: '/ /a /self /self/g /self/k /self/k/b /self/k/b/b /self/g/m/0'.split(' '),
    start: writes(deepPath, { minLength: 10, maxLength: 25 }).map((data) => [
      data,
      mapped(...mappings),
      { type: 'setRules', rules: [['10.1.0.2', rules]] },
    ]),
    command: fc.oneof(
      often(20, dataChanges(deepPath)),
      often(
        4,
        deepPath.map((path) => ({ type: 'deleteValue', tree: 'data', path })),
      ),
      clientChanges(PAIR, layersOf(oneOf('/ /a /a/b /x')), deepRulePath),
    ),
  };
}

/** Worlds whose data change much more often than their mappings and rules, so that most responses are patches. */
export const PATCH_WORLDS = [
  deepWorld('deep branches', [
    ['/k', '/a'],
    ['/g/m', '/x'],
    ['/g/n', '/a/b'],
    ['/__proto__', '/x/b/b'],
  ]),
  deepWorld('deep layers', [
    ['/k', '["/a","/x"]'],
    ['/g/m', '["/x","/self","/a"]'],
    ['/g/n', '["/a","/a/b"]'],
  ]),
];
