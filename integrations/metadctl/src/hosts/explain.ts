import { styleText } from 'node:util';
import { isMacClient } from '@metad/kv-store/internal';
import { joinPath } from '@metad/kv-store/internal/portable';
import type { ExplainedBranch, Explanation, Refusal } from '@metad/metad-api/client';
import { canonicalClient } from '@metad/metad-api/internal';
import type { Command } from 'commander';
import {
  allowedOutsideSelf,
  describeClientRefusal,
  MAX_VALUES,
  pathText,
  reasonOf,
} from '../../../operator-shared/src/explanation.ts';
import { describeExposed } from '../../../operator-shared/src/exposures.ts';
import { type Grant, grantOf, isEmpty, targetsOf } from '../../../operator-shared/src/grant.ts';
import { type AddressGrant, grantsDiffer, type Host } from '../../../operator-shared/src/hosts/host.ts';
import { printable } from '../../../operator-shared/src/text.ts';
import { notFound } from '../framework/command-error.ts';
import { type ManageSession, manageCommand } from '../framework/manage-command.ts';
import { formatTable } from '../framework/output.ts';
import { HOST_ARGUMENT, OR_BY_VM, type SelectedHost, selectHost } from './find-host.ts';
import { filesWithOrigins } from './profiles.ts';

// The terms of the output. A mapping key with layers merges several paths, and a value is "shadowed" if another layer's
// value takes its place. "Hidden" here means that the grant does not let the address read the value.

export function explainCommand(): Command {
  return manageCommand(
    'explain',
    'Show which paths a host can read, and which access rule or /self mapping decides each path.',
  )
    .argument(...HOST_ARGUMENT)
    .argument(
      '[path]',
      'Path to explain, as the host would request it, such as /self/node. Default: all paths that the host may read',
    )
    .sessionAction(async (session, name: string, path: string | undefined) => {
      const { host, addressGrants } = expectAddress(await selectHost(name, session, OR_BY_VM));
      const views: ClientView[] = [];
      for (const one of addressGrants) views.push(await readView(host, one, path, session));
      if (session.output === 'value') for (const view of views) warnOfRefusals(view, session);
      session.show(
        views.flatMap(({ explanations }) => explanations),
        {
          table: () => views.map(formatView).join('\n\n'),
          value: () => views.flatMap(visiblePaths).join('\n'),
        },
      );
    });
}

/**
 * Resolves the argument of `get --as` to an address. Warns if the host needs a session token to get the response that the
 * command shows.
 */
export async function addressToAsk(text: string, session: ManageSession): Promise<string | undefined> {
  const { client, signal, warn } = session;
  const ip = await findAddress(text, session);
  if (ip === undefined) return undefined;
  // This path shows no data, so the response is cheap. Only its refusals are needed.
  const { refusals } = await client.explain({ ip, path: '/favicon.ico', limit: 1 }, { signal });
  for (const refusal of refusals)
    if (refusal.status === 401) warn(`${ip}: ${describeClientRefusal(refusal)}`);
  return ip;
}

async function findAddress(text: string, session: ManageSession): Promise<string | undefined> {
  const address = canonicalClient(text);
  if (address !== null && !address.includes('@')) return address;
  const { addressGrants } = expectAddress(await selectHost(text, session, OR_BY_VM));
  // A host with a MAC address sends its requests through a gateway, and only that client is shown its NICs.
  const first = (addressGrants.find((one) => isMacClient(one.address)) ?? addressGrants[0])?.address;
  if (grantsDiffer(addressGrants))
    session.warn(`the addresses of ${text} have different mappings or rules; this is what ${first} sees`);
  return first;
}

function expectAddress(selected: SelectedHost): SelectedHost {
  if (selected.addressGrants.length > 0) return selected;
  const name = printable(selected.host.name ?? '');
  throw notFound(`${name} has no address; give it one with metadctl host add ${name} ADDRESS`);
}

/** What one address of the host sees. */
interface ClientView {
  readonly name: string | null;
  readonly address: string;
  /** The range that serves the address, if any. `grant` is then the grant of the range. */
  readonly range: string | null;
  readonly grant: Grant;
  readonly ownFiles: readonly string[] | undefined;
  readonly explanations: readonly Explanation[];
  /** Whether all values outside the explained paths are hidden. */
  readonly hidesRest: boolean;
}

async function readView(
  { name, record }: Host,
  addressGrant: AddressGrant,
  path: string | undefined,
  { client, signal }: ManageSession,
): Promise<ClientView> {
  const ask = (at: string) =>
    client.explain({ ip: addressGrant.address, path: at, limit: MAX_VALUES }, { signal });
  const first = await ask(path ?? '/self');
  const { range } = first;
  const rangeState = range === null ? null : await client.ranges.get(range, { signal });
  const grant = rangeState?.found ? grantOf(rangeState.value) : addressGrant;
  const allowed = allowedOutsideSelf(grant);
  const explanations = [first];
  for (const one of path === undefined ? allowed : []) {
    const explanation = await ask(one);
    // The explanation of / repeats the branches of /self, which have a mapping `key`. They are dropped.
    const branches = explanation.branches.filter(({ key }) => one !== '/' || key === undefined);
    explanations.push({ ...explanation, branches });
  }
  const coversAll = [...targetsOf(grant), ...allowed].includes('/');
  const hidesRest = path === undefined && !coversAll;
  return {
    name,
    address: addressGrant.address,
    range,
    grant,
    ownFiles: record?.files,
    explanations,
    hidesRest,
  };
}

function visiblePaths({ explanations }: ClientView): string[] {
  const branches = explanations.flatMap((explanation) => explanation.branches);
  return branches.flatMap(({ leaves }) => leaves.filter(({ visible }) => visible).map(({ path }) => path));
}

const HEADINGS = ['', 'PATH', 'VALUES', 'DECIDED BY'];
const SEES = 'sees';
const HIDDEN = 'hidden';
const SHADOWED = 'shadowed';
const REST = [HIDDEN, 'all other paths', '', 'nothing allows them'];

function refusalsOf({ explanations }: ClientView): readonly Refusal[] {
  return explanations[0]?.refusals ?? [];
}

function warnOfRefusals(view: ClientView, { warn }: ManageSession): void {
  for (const refusal of refusalsOf(view)) warn(`${view.address}: ${describeClientRefusal(refusal)}`);
}

/** The refusals come first, because they decide before any rule does. */
function formatView(view: ClientView): string {
  const refusals = refusalsOf(view).map((refusal) =>
    styleText('red', `${view.address}: ${describeClientRefusal(refusal)}`),
  );
  const lacksBootFiles = refusalsOf(view).some(({ cause }) => cause === 'noBootFiles');
  const hasValues = view.explanations.some(({ branches }) =>
    branches.some(({ leaves }) => leaves.length > 0),
  );
  if (lacksBootFiles && !hasValues) return [...refusals, adviseBootFiles(view)].join('\n');
  const heading =
    refusals.length === 0 ? [] : ['Apart from the refusals above, the client sees the following:'];
  return [...refusals, ...heading, formatContent(view)].join('\n');
}

function adviseBootFiles({ name, address }: ClientView): string {
  const command = name === null ? `add NAME ${address}` : `edit ${printable(name)}`;
  return `To give it boot files, run metadctl host ${command} --cloud-init FOLDER.`;
}

function formatContent({
  name,
  address,
  range,
  grant,
  ownFiles,
  explanations,
  hidesRest,
}: ClientView): string {
  const addressLabel = range === null ? address : `${address} (in the range ${range})`;
  const title = name === null ? addressLabel : `${printable(name)} (${address})`;
  const [{ bootFiles, profileFiles, answer } = { answer: null }] = explanations;
  if (bootFiles !== undefined)
    return answer?.status === 200
      ? `${title} gets this path from its boot files: ${printable(filesWithOrigins((profileFiles && ownFiles) ?? bootFiles, profileFiles).join(', '))}. Access rules do not apply to boot files.`
      : `${title} sees nothing there: its boot files have no such path.`;
  if (isEmpty(grant)) {
    const remedy = range !== null ? `range edit ${range}` : `host edit ${address}`;
    const advice =
      (name ?? range) === null
        ? `To register this address as a host, run metadctl host add NAME ${address}.`
        : `To let it read a path, run metadctl ${remedy} --path KEY=PATH.`;
    return `${title} sees nothing: it has neither a /self mapping nor access rules.\n${advice}`;
  }
  const rows = explanations.flatMap(({ branches }) => rowsIn(branches));
  const show = range === null ? `host show ${address}` : `range show ${range}`;
  if (rows.length === 0 && !hidesRest)
    return `${title} sees nothing there: no key of its /self mapping leads to this path.\nmetadctl ${show} lists the keys.`;
  const table = [HEADINGS, ...rows, ...(hidesRest ? [REST] : [])];
  const lines = formatTable(table)
    .split('\n')
    .map((line, at) => colour(line, table[at]?.[0]));
  const exposed = describeExposed(explanations[0]?.exposed ?? {}).map((one) => `Exposed to it: ${one}`);
  return [title, ...lines, ...exposed, ...explanations.flatMap(notesOf)].join('\n');
}

function colour(line: string, verdict: string | undefined): string {
  if (verdict === SEES) return styleText('green', line);
  if (verdict === SHADOWED) return styleText('dim', line);
  return verdict === HIDDEN ? styleText('red', line) : line;
}

function notesOf({ ip, path, answer, truncated }: Explanation): string[] {
  if (typeof answer.document === 'string') return [`The value is ${printable(answer.document) || '""'}`];
  if (answer.status === 413)
    return [
      `A request for all of ${path} fails with HTTP 413, because the response is too large.`,
      ...cutNote(ip, path),
    ];
  return truncated ? cutNote(ip, path) : [];
}

function cutNote(ip: string, path: string): string[] {
  return [
    `This explanation covers only the first ${MAX_VALUES} values at ${path}. For the other values, run metadctl explain ${ip} PATH.`,
  ];
}

function rowsIn(branches: readonly ExplainedBranch[]): string[][] {
  const keys = Map.groupBy(branches, (branch) => (branch.layer === undefined ? branch : branch.key));
  return [...keys.values()].flatMap((ofKey) =>
    ofKey[0]?.layer === undefined ? ofKey.flatMap(rowsOf) : layerRows(ofKey),
  );
}

/** Returns one row for each value in the layers of one key. The values that compete for one path are adjacent. */
function layerRows(layers: readonly ExplainedBranch[]): string[][] {
  const values = layers.flatMap(({ layer = 0, leaves }) => leaves.map((leaf) => ({ ...leaf, layer })));
  const rows = values
    .sort((a, b) => Number(a.path > b.path) - Number(a.path < b.path))
    .map((leaf) => {
      const { path, data, visible, shadowedBy } = leaf;
      const layer = `layer ${leaf.layer + 1}`;
      const at = pathText(path, data);
      if (shadowedBy !== undefined)
        return [SHADOWED, at, '1', `${layer}, shadowed by ${printable(shadowedBy)}`];
      return visible ? [SEES, at, '1', layer] : [HIDDEN, at, '1', `${layer}, ${reasonOf(leaf)}`];
    });
  return [...rows, ...layers.filter(({ leaves }) => leaves.length === 0).flatMap(rowsOf)];
}

/** One row for each rule that decided something in the branch. */
function rowsOf({ path, data, leaves }: ExplainedBranch): string[][] {
  if (leaves.length === 0) return [['empty', pathText(path, data), '0', 'there is no value']];
  return [...Map.groupBy(leaves, reasonOf)]
    .map(([reason, decided]) => {
      const [{ visible, rule, target } = { visible: false }] = decided;
      const below = belowBranch(data, rule?.path ?? target?.path ?? data);
      const at = pathText(joinPath(path, below), joinPath(data, below));
      return [visible ? SEES : HIDDEN, at, String(decided.length), reason];
    })
    .sort(([, a = ''], [, b = '']) => (a < b ? -1 : 1));
}

/**
 * The part of a rule's path that lies below the branch. The rule may contain `*`, so it is cut at the branch's depth,
 * and not compared with the branch.
 */
function belowBranch(branch: string, rule: string): string {
  const depth = branch === '/' ? 1 : branch.split('/').length;
  return `/${rule.split('/').slice(depth).join('/')}`;
}
