import { isUtf8 } from 'node:buffer';
import { canonicalPath, DEFAULT_NETWORK, ROOT, segmentsOf } from '@metad/kv-store/internal';
import { ALLOW, FORBID } from '@metad/kv-store/internal/portable';
import type { AccessRule } from '@metad/metad-api/client';
import {
  canonicalIpClient,
  DEFAULT_METAD_SETTINGS,
  describeSuspect,
  findSuspect,
  suspectOfRule,
} from '@metad/metad-api/internal';
import { z } from 'zod';
import { withDerivedRules } from '../../../operator-shared/src/derived-rules.ts';
import { branchesAbove } from '../../../operator-shared/src/files/tree.ts';
import { DesiredState } from '../desired-state/desired-state.ts';
import { CommandError } from '../framework/command-error.ts';

const MAX_KEYS = 2_000_000;
const MAX_BYTES = 1024 ** 3;

/**
 * The rules of the original Metad, the Go program that metad replaces. Mode 1 allows, 0 forbids, and for -1 see
 * `convertRules`. As in Go's JSON decoder, field names may have either case, and a missing field is zero.
 */
const RULES = z
  .array(
    z.preprocess(
      (rule) =>
        rule instanceof Object
          ? Object.fromEntries(Object.entries(rule).map(([name, value]) => [name.toLowerCase(), value]))
          : rule,
      z.object({ path: z.string().default(''), mode: z.literal([-1, 0, 1]).default(0) }),
    ),
  )
  .nullable();

/**
 * Collects the values, mappings and rules that `metadctl import` reads from another store. Anything that metad can't
 * store is left out with a warning. `finish` returns the rest as a desired state, which `apply` writes.
 */
export class ImportBuffer {
  readonly #values = new Map<string, string>();
  readonly #mappings = new Map<string, Map<string, string>>();
  readonly #rules = new Map<string, AccessRule[]>();
  readonly #desired = new DesiredState();
  readonly #maxValueBytes: number;
  #keys = 0;
  #bytes = 0;

  constructor(maxValueBytes = DEFAULT_METAD_SETTINGS.maxValueBytes) {
    this.#maxValueBytes = maxValueBytes;
  }

  leaveOut(what: string, reason: string): void {
    this.note(`left out ${what.length > 200 ? `${what.slice(0, 200)}…` : what}: ${reason}`);
  }

  /** Adds a warning. */
  note(text: string): void {
    this.#desired.warnings.push(text);
  }

  addValue(path: string, value: Buffer | string): void {
    this.#count(path.length + value.length);
    const problem = findPathProblem(path) ?? this.#findValueProblem(value);
    if (problem !== null) this.leaveOut(path, problem);
    else if (this.#values.has(path))
      this.leaveOut(path, 'the key occurs twice; only the first value is imported');
    else this.#values.set(path, value.toString());
  }

  /** Adds one key of a mapping. `path` is `/ADDRESS/KEY…`, and `target` is the path in the data that it leads to. */
  addTarget(network: string, path: string, target: string): void {
    this.#count(path.length + target.length);
    const [address = '', ...names] = segmentsOf(path);
    const client = clientIn(network, address);
    const problem =
      findPathProblem(path) ??
      (names.length === 0 ? 'it has no key' : null) ??
      (target.startsWith('/') ? findPathProblem(canonicalPath(`${target}/x`)) : 'its target is not a path');
    if (client === null || problem !== null)
      this.leaveOut(`the mapping ${path} in ${network}`, problem ?? NO_ADDRESS);
    else
      this.#mappings.set(
        client,
        (this.#mappings.get(client) ?? new Map()).set(`/${names.join('/')}`, target),
      );
  }

  addRules(network: string, address: string, document: unknown): void {
    const client = clientIn(network, address);
    const parsed = RULES.safeParse(document);
    const rules = parsed.success ? convertRules(parsed.data ?? []) : null;
    this.#count(address.length);
    if (client === null) this.leaveOut(`the rules of ${address} in ${network}`, NO_ADDRESS);
    else {
      // Invalid rules become an empty list, which allows nothing. Without any list, the client would read all that its
      // mapping shows.
      if (rules === null)
        this.leaveOut(`the rules of ${client}`, 'they are invalid, so this client is denied all access');
      this.#rules.set(client, rules ?? []);
    }
  }

  finish(): DesiredState {
    const { data, addresses } = this.#desired;
    for (const [path, value] of this.#withoutHidden(this.#values, '')) {
      const problem = data.set(path, value);
      if (problem !== null) this.leaveOut(path, problem);
    }
    for (const client of new Set([...this.#mappings.keys(), ...this.#rules.keys()])) {
      const mapping = this.#withoutHidden(this.#mappings.get(client) ?? new Map(), `the mapping /${client}`);
      const rules = this.#rules.get(client) ?? null;
      addresses.set(client, { mapping, rules });
      if (rules === null && [...mapping.values()].some((target) => segmentsOf(target).includes('*')))
        this.note(
          `${client} has * in a mapping target, but no access rules; after the import, the * alone grants no access, so add rules for this client`,
        );
      const suspects = [
        ...(rules ?? []).map(suspectOfRule),
        ...[...mapping.values()].map((target) => findSuspect(target, 'target')),
      ].filter((suspect) => suspect !== null);
      const isOverridden = rules !== null && withDerivedRules(rules).length > rules.length;
      this.#desired.isLiteral ||= suspects.length > 0 || isOverridden;
      for (const suspect of suspects)
        if (!data.values.has(suspect.stem) && !data.branches.has(suspect.stem))
          this.note(
            `${client} has a rule or a mapping target that is imported unchanged, but looks misspelled: ${describeSuspect(suspect)}`,
          );
      if (mapping.has('/cloud-init'))
        this.note(
          `${client} has the mapping key cloud-init, which is special in metad: the data that it points to can be served at /latest and /openstack`,
        );
    }
    return this.#desired;
  }

  /** Drops each value whose path also has values below it. No read would show it. */
  #withoutHidden(values: Map<string, string>, prefix: string): Map<string, string> {
    for (const path of branchesAbove(values.keys()))
      if (values.delete(path))
        this.leaveOut(
          prefix + path,
          'it has a value and also keys below it; only the keys below it are imported',
        );
    return values;
  }

  #findValueProblem(value: Buffer | string): string | null {
    if (typeof value === 'string' ? !value.isWellFormed() : !isUtf8(value))
      return 'the value is not UTF-8 text; store it as base64';
    if (Buffer.byteLength(value) <= this.#maxValueBytes) return null;
    return `the value has more than ${this.#maxValueBytes} bytes; raise --max-value-size for this command and on the nodes`;
  }

  #count(bytes: number): void {
    this.#bytes += bytes;
    if (++this.#keys > MAX_KEYS || this.#bytes > MAX_BYTES)
      throw new CommandError(
        'the source has more than 2,000,000 keys or 1 GiB, which is the limit for one import; nothing was written',
      );
  }
}

const NO_ADDRESS = 'the address is not an IP address in canonical form, so it matches no client';

/**
 * Returns the client for an address in a network (`ADDRESS@NETWORK`, or `ADDRESS` in the default network), or null
 * unless the address is spelled canonically. The original Metad compares addresses as text, so another spelling never
 * matched a client.
 */
function clientIn(network: string, address: string): string | null {
  if (address.includes('@') || canonicalIpClient(address) !== address) return null;
  return network === DEFAULT_NETWORK ? address : `${address}@${network}`;
}

function findPathProblem(path: string): string | null {
  const { maxPathBytes, maxPathDepth } = DEFAULT_METAD_SETTINGS;
  if (path === ROOT || canonicalPath(path) !== path || !path.isWellFormed())
    return 'a segment of the path is empty, "." or ".."';
  const isLong = Buffer.byteLength(path) > maxPathBytes || segmentsOf(path).length > maxPathDepth;
  return isLong ? `a path can have at most ${maxPathBytes} bytes and ${maxPathDepth} segments` : null;
}

/**
 * Converts the original Metad's rules into rules that decide the same here. Returns null if a path is invalid. In the
 * original, the last rule for a path applies. Its mode -1 forbids, unless rules below it exist: then it inherits.
 */
function convertRules(
  given: readonly { readonly path: string; readonly mode: -1 | 0 | 1 }[],
): AccessRule[] | null {
  const modes = new Map(
    given.map(({ path, mode }) => [`/${path.split('/').filter(Boolean).join('/')}`, mode]),
  );
  if ([...modes.keys()].some((path) => path !== ROOT && findPathProblem(path) !== null)) return null;
  const branches = branchesAbove(modes.keys());
  return [...modes].flatMap(([path, mode]) =>
    mode === -1 && branches.has(path) ? [] : [{ path, mode: mode === ALLOW ? ALLOW : FORBID }],
  );
}
