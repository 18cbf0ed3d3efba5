import { FileError } from '@metad/cluster-api/internal/file-error';
import { ROOT } from '@metad/kv-store/internal';
import { ALLOW, FORBID, findRuleFault, isMacClient } from '@metad/kv-store/internal/portable';
import { BOOT_FILES, dataPathOf, profilePathOf } from '@metad/kv-store/internal/vm/host-model';
import type { AccessRule, BootFile, Mapping } from '@metad/metad-api/client';
import { clientInAnySpelling } from '@metad/metad-api/internal';
import { InvalidArgumentError } from 'commander';
import { z } from 'zod';
import { isTreeMap, type Parsed, partOf, type Tree } from '../../../operator-shared/src/files/tree.ts';
import { grantOf } from '../../../operator-shared/src/grant.ts';
import {
  parseAddress,
  parseListedHostName,
  parseNetwork,
  parseProfileName,
  parseRange,
  unlessFaulty,
} from '../framework/argument-parsers.ts';
import { bootFileNamed } from '../framework/boot-files.ts';
import { bootFolderOf, CLOUD_INIT, type DesiredState, type PartialGrant } from './desired-state.ts';
import { HOST_SETTINGS, listOf, NETWORK_SCHEMAS, PROFILE_SETTINGS } from './setting-schemas.ts';

// Validates the YAML and JSON files of `apply`, and adds their content to the desired state. A section is a top-level
// key of a document, or a top-level file or folder of the same name. Invalid content throws a FileError with its file
// and line.
//
// A `part` is a parsed subtree with its source location. The parser gives every scalar as a string, and null or an
// omitted value as ''.

export const SECTIONS = [
  'data',
  'hosts',
  'profiles',
  'addresses',
  'ranges',
  'networks',
  'exposures',
  'exclude',
] as const;
export type Section = (typeof SECTIONS)[number];

/** A subtree that the schema passes through, because a function below checks it. */
const UNCHECKED_TREE = z.custom<Tree>().optional();
/** The grant of a host, an address or a range. */
const GRANT_FIELDS = { mapping: UNCHECKED_TREE, rules: UNCHECKED_TREE };
const BOOT_FILE_CONTENT = z.union(
  [
    z.string().transform((text) => Buffer.from(text)),
    z.strictObject({ base64: z.base64() }).transform(({ base64 }) => Buffer.from(base64, 'base64')),
  ],
  'expected a text, or {base64: …}',
);
/** What hosts and profiles have in common. */
const CONTENT_FIELDS = {
  cloudInit: objectWith(
    Object.fromEntries(BOOT_FILES.map((name) => [name, BOOT_FILE_CONTENT])),
    bootFileNamed,
  ),
  data: UNCHECKED_TREE,
};
const PROFILE = objectWith({ ...PROFILE_SETTINGS, ...CONTENT_FIELDS });
const HOST = objectWith({
  addresses: listOf(z.string('expected an IP address'), 256),
  macs: listOf(z.string('expected a MAC address'), 256),
  ...GRANT_FIELDS,
  ...HOST_SETTINGS,
  ...CONTENT_FIELDS,
});
const GRANT = objectWith(GRANT_FIELDS);
const NETWORK = objectWith(NETWORK_SCHEMAS);
const PATH = z.string('expected a path').startsWith('/', 'expected a path that starts with "/"');
const EXPOSED = z.preprocess(
  (tree) => (tree === '' ? {} : tree),
  z.record(
    PATH,
    listOf(z.string('expected a tenant').min(1), 10_000),
    'expected lines such as "/nodes: [red]"',
  ),
);
const RULE = z.union(
  [
    z.strictObject({ allow: PATH }).transform(({ allow }) => ({ path: allow, mode: ALLOW }) as const),
    z.strictObject({ forbid: PATH }).transform(({ forbid }) => ({ path: forbid, mode: FORBID }) as const),
    // The form of the API, in which mode 1 allows and 0 forbids.
    z.strictObject({ path: PATH, mode: z.enum(['0', '1']).transform((mode) => (mode === '1' ? 1 : 0)) }),
  ],
  'expected "allow: /PATH" or "forbid: /PATH"',
);
const RULES = listOf<AccessRule>(RULE, 200_000);
/** What a key of a mapping leads to: a path of the data, or several paths that are merged as layers. */
const MAPPING_TARGET = z.union(
  [PATH, z.array(PATH).min(1).max(16)],
  'expected a path that starts with "/", or a list of 1 to 16 such paths',
);
const EXCLUDE = listOf(z.union([z.literal(CLOUD_INIT), PATH], `expected a path, or ${CLOUD_INIT}`), 1000);

const ADDRESS_PARSERS = {
  addresses(text: string): string {
    const address = parseAddress(text);
    if (isMacClient(address)) throw new InvalidArgumentError('List a MAC address under "macs".');
    return address;
  },
  macs(text: string): string {
    const mac = clientInAnySpelling(text);
    if (mac !== null && isMacClient(mac)) return mac;
    throw new InvalidArgumentError(
      'Expected a MAC address, such as 52:54:00:00:00:13, or 52:54:00:00:00:13@red in the network red.',
    );
  },
};

/** Returns the schema of an object whose fields are all optional. It refuses unknown keys, and takes '' for `{}`. */
function objectWith<Shape extends z.ZodRawShape>(shape: Shape, meantBy?: typeof bootFileNamed) {
  const expected = `expected ${Object.keys(shape).join(', ')}`;
  const fields = z.strictObject(shape, {
    error: (issue) => {
      if (issue.code !== 'unrecognized_keys') return `${expected} as keys`;
      const [key = ''] = issue.keys;
      const meant = meantBy?.(key, () => issue.input?.[key]);
      return `unknown key; ${meant ? `rename it to ${meant}` : expected}`;
    },
  });
  return z.preprocess((tree) => (tree === '' ? {} : tree), fields.partial());
}

/** Adds a document whose keys are sections. */
export function addSections(desired: DesiredState, document: Parsed): void {
  const advice = `expected ${SECTIONS.join(', ')} at the top; for plain data, use metadctl put PATH -f FILE`;
  if (!isTreeMap(document.tree)) fail(document, advice);
  for (const key of Object.keys(document.tree)) {
    const part = partOf(document, key);
    addSection(desired, SECTIONS.find((one) => one === key) ?? fail(part, advice), part);
  }
}

export function addSection(desired: DesiredState, section: Section, part: Parsed): void {
  if (part.tree === '') return;
  if (section === 'exclude') desired.exclude.push(...check(EXCLUDE, part));
  else if (!isTreeMap(part.tree)) fail(part, `${section}: expected lines such as "NAME: …"`);
  else if (section === 'data') addData(desired, ROOT, part);
  else for (const name of Object.keys(part.tree)) addItem(desired, section, name, partOf(part, name));
}

export function addData({ data, locations }: DesiredState, base: string, part: Parsed): void {
  data.add(base, part);
  locations.noteValues(base, part.where);
}

/** Adds one host, profile, address, range, network or exposure. `written` is its name as the file spells it. */
export function addItem(
  desired: DesiredState,
  section: Exclude<Section, 'data' | 'exclude'>,
  written: string,
  part: Parsed,
): void {
  const add = <Item>(items: Map<string, Item>, parse: (text: string) => string, item: Item): void => {
    const name = parseName(parse, written, () => part.where([]));
    if (items.has(name)) fail(part, `${name} occurs twice in ${section}; keep one`);
    items.set(name, item);
    desired.locations.note(`${section}/${name}`, part.where);
  };
  const readFiles = (owner: string, cloudInit: object | undefined) => {
    for (const file of Object.keys(cloudInit ?? {}))
      desired.locations.note(`${bootFolderOf(owner)}/${file}`, partOf(partOf(part, 'cloudInit'), file).where);
    return cloudInit && new Map(Object.entries(cloudInit) as [BootFile, Buffer][]);
  };
  if (section === 'networks') add(desired.networks, parseNetwork, check(NETWORK, part));
  else if (section === 'exposures') add(desired.exposures, parseReader, check(EXPOSED, part));
  else if (section === 'profiles') {
    const [{ tenant, merge, cloudInit, data }, path] = [check(PROFILE, part), profilePathOf(written)];
    add(desired.profiles, parseProfileName, { tenant, merge, cloudInit: readFiles(path, cloudInit) });
    if (data) addData(desired, path, partOf(part, 'data'));
  } else if (section === 'hosts') {
    const { addresses, macs, mapping: _, rules: __, cloudInit, data, ...settings } = check(HOST, part);
    const read = (key: keyof typeof ADDRESS_PARSERS, texts: readonly string[] | undefined) =>
      texts && [
        ...new Set(texts.map((one, at) => parseName(ADDRESS_PARSERS[key], one, () => part.where([key, at])))),
      ];
    add(desired.hosts, parseListedHostName, {
      addresses: read('addresses', addresses),
      macs: read('macs', macs),
      ...readGrant(part),
      settings,
      cloudInit: readFiles(written, cloudInit),
    });
    if (data) addData(desired, dataPathOf(written), partOf(part, 'data'));
  } else {
    check(GRANT, part);
    add(desired[section], section === 'ranges' ? parseRange : parseAddress, readGrant(part));
  }
}

function parseReader(text: string): string {
  return text.includes('/') ? parseRange(text) : (clientInAnySpelling(text) ?? parseListedHostName(text));
}

function readGrant(owner: Parsed): PartialGrant {
  const has = (key: string) => isTreeMap(owner.tree) && key in owner.tree;
  return {
    mapping: has('mapping')
      ? grantOf({ mapping: readMapping(partOf(owner, 'mapping')), rules: null }).mapping
      : undefined,
    rules: has('rules') ? readRules(partOf(owner, 'rules')) : undefined,
  };
}

function readMapping(part: Parsed): Mapping {
  if (part.tree === '') return {};
  if (!isTreeMap(part.tree)) fail(part, 'mapping: expected lines such as "node: /nodes/web-1"');
  for (const key of Object.keys(part.tree)) {
    const entry = partOf(part, key);
    if (/^\.{0,2}$|\//.test(key))
      fail(
        entry,
        `the mapping key ${JSON.stringify(key)} must be a single path segment: not empty, "." or "..", and without "/"`,
      );
    if (isTreeMap(entry.tree)) readMapping(entry);
    else check(MAPPING_TARGET, entry);
  }
  return part.tree as Mapping;
}

/**
 * Returns null for "no rules", with which a client may read all that its mapping shows. An empty list allows nothing.
 */
function readRules(part: Parsed): AccessRule[] | null {
  if (part.tree === '') return null;
  const rules = new Map<string, AccessRule>();
  const list = check(RULES, part);
  for (const [at, { path: written, mode }] of list.entries()) {
    const fault = findRuleFault({ path: written, mode }, list);
    const path = parseName(
      (text) => unlessFaulty(text, fault),
      written,
      () => part.where([at]),
    );
    if (rules.has(path)) throw new FileError(`${part.where([at])}: ${path} has two rules; keep one`);
    rules.set(path, { path, mode });
  }
  return [...rules.values()];
}

/** Checks a name with a parser of the command line, and turns its error into a FileError with the source location. */
export function parseName<T>(parse: (text: string) => T, text: string, where: () => string): T {
  try {
    return parse(text);
  } catch (error) {
    if (!(error instanceof InvalidArgumentError)) throw error;
    throw new FileError(`${where()}: ${JSON.stringify(text.slice(0, 80))} is invalid. ${error.message}`);
  }
}

function check<Value>(schema: z.ZodType<Value>, { tree, where }: Parsed): Value {
  const result = schema.safeParse(tree);
  if (result.success) return result.data;
  const [issue] = result.error.issues;
  const keys = [
    ...(issue?.path ?? []),
    ...(issue?.code === 'unrecognized_keys' ? issue.keys.slice(0, 1) : []),
  ];
  const field = keys.findLast((key) => typeof key === 'string');
  throw new FileError(`${where(keys)}: ${field === undefined ? '' : `${field}: `}${issue?.message}`);
}

function fail({ where }: Parsed, cause: string): never {
  throw new FileError(`${where([])}: ${cause}`);
}
