import { isAtOrBelow } from '@metad/kv-store/internal';
import { DEFAULT_METAD_SETTINGS } from '../../src/core/settings.ts';
import { isSourcePath } from '../../src/core/view/cloud-init.ts';
import { createMetadApps, type MetadApps } from '../../src/metad-apps.ts';
import { findRange } from '../../src/vm/ranges/find-range.ts';
import { type ObservedNode, sentBy } from './observed-nodes.ts';
import { askMetadata, settle, versionOf } from './test-node.ts';

// Guests that remember each answer, beside the true answers at each version. They know nothing of the request log.

/** Each value by the request that would show it alone. Null: the request was refused. */
type Values = ReadonlyMap<string, string> | null;

interface Got {
  readonly guest: string;
  readonly client: string;
  readonly path: string;
  readonly version: number;
  readonly values: Values;
}

/** For each client: which guest has it, and its true answers. */
type Truth = ReadonlyMap<string, { readonly guest: string; readonly answers: ReadonlyMap<string, Values> }>;

/** The access of a guest can differ between these branches. The first match counts. */
const ACCESS_ROOTS = ['/self/profile', '/self', '/profiles', '/'];

export class ModelGuests {
  readonly got: Got[] = [];
  /** The answers that the guests have applied, and those with which they have failed. */
  readonly applied: Got[] = [];
  readonly failed: Got[] = [];
  readonly #node: ObservedNode;
  readonly #clients: readonly string[];
  readonly #paths: readonly string[];
  /** No member, so its reads are in no request log. */
  readonly #probe: MetadApps;
  readonly #truths = new Map<number, Truth>();
  /** The values of the data at each version. */
  readonly #stored = new Map<number, ReadonlySet<string>>();
  /** By version, client and path. Undefined if the request was refused. */
  readonly #access = new Map<string, string | undefined>();
  /** Each version and client at which a registered host had the address. */
  readonly #registered = new Set<string>();
  readonly #waits = new Set<Got>();
  readonly #lives = new Map<string, { readonly kind: string; readonly guest: string }>();

  constructor(node: ObservedNode, clients: readonly string[], paths: readonly string[]) {
    this.#node = node;
    this.#clients = clients;
    this.#paths = paths;
    this.#probe = createMetadApps({
      barrierSpacingMs: 0,
      replica: node.replica,
      settings: DEFAULT_METAD_SETTINGS,
    });
  }

  stop(): void {
    this.#probe.stop();
  }

  /** Call it after each write. */
  async observe(): Promise<void> {
    const guests = new Map(this.#clients.map((client) => [client, this.#identify(client)]));
    await settle();
    const truth = new Map();
    for (const [client, guest] of guests) {
      const answers = new Map<string, Values>();
      for (const path of this.#paths)
        answers.set(path, await valuesOf(await askMetadata(this.#probe, path, sentBy(client)), path));
      truth.set(client, { guest, answers });
    }
    const version = this.#node.replica.version();
    this.#truths.set(version, truth);
    const leaves = this.#node.replica.state.read((view) => view.leaves('data', '/'));
    this.#stored.set(version, new Set(leaves.map(([, value]) => value)));
    // A long poll that goes on is the request of whoever has the address now.
    for (const held of this.#waits) this.got.push({ ...held, guest: guests.get(held.client) ?? '', version });
  }

  async read(client: string, path: string, at: number): Promise<void> {
    await this.#take(client, path, await this.#node.read(client, path, { ...sentBy(client), at }));
  }

  /** Applies the last answer from this address for a path, or fails to, and says so with the next read. */
  async claim(client: string, path: string, at: number, fails: boolean): Promise<void> {
    const guest = this.#identify(client);
    const last = this.got.findLast(
      (one) => one.guest === guest && one.client === client && one.path === path,
    );
    if (last === undefined || last.values === null) return;
    (fails ? this.failed : this.applied).push(last);
    const query = fails ? `failed=${last.version}&step=check` : `applied=${last.version}`;
    await this.#take(
      client,
      path,
      await this.#node.read(client, `${path}?${query}`, { ...sentBy(client), at }),
    );
  }

  /** Reads, and then waits for the next change. */
  async wait(client: string, path: string, at: number): Promise<void> {
    await this.read(client, path, at);
    const held = this.got.at(-1) as Got;
    const target = `${path}?wait=true&timeout=600&prev_version=${held.version}`;
    this.#waits.add(held);
    void this.#node.read(client, target, { ...sentBy(client), at }).then((response) => {
      this.#waits.delete(held);
      // The 404 of a handover shows nothing, and is the previous owner's.
      const isHandover = versionOf(response) < this.#node.replica.version();
      return isHandover || response.status > 404 ? undefined : this.#take(client, path, response);
    });
    await settle();
  }

  /** Whether a version has taken a client's access, by the envelopes that it would have got before and after. */
  isLockedOutBy(version: number, client: string, path: string): boolean {
    const at = ACCESS_ROOTS.find((root) => isAtOrBelow(path, root));
    const [before, after] = [version - 1, version].map((one) => this.#access.get(`${one} ${client} ${at}`));
    // Without a session token there is no envelope, so a lock-out can't be ruled out.
    if (before === undefined || after === undefined) return true;
    // A host that moves to this address may have had access at its earlier one.
    const [was, is] = [version - 1, version].map((one) => this.#truthAt(one).get(client)?.guest);
    if (was !== is && is?.startsWith('h-') && (after === 'none' || after === 'forbidden')) return true;
    // A guest whose rules allowed nothing here can lose only its host. The loss of such rules is no lock-out.
    if (before === 'forbidden')
      return (
        this.#registered.has(`${version - 1} ${client}`) &&
        !this.#registered.has(`${version} ${client}`) &&
        (after === 'none' || after === 'range')
      );
    return (before === 'own' || before === 'range') && after !== before && after !== 'own';
  }

  /** Call it after `observe`, if `isLockedOutBy` is needed. */
  async observeAccess(): Promise<void> {
    for (const client of this.#clients) {
      this.#node.replica.state.read((view) => {
        const host = view.registry().host(view.registry().binding(client)?.host ?? '');
        if (host?.isRegistered) this.#registered.add(`${view.version()} ${client}`);
      });
      for (const path of ACCESS_ROOTS) {
        const response = await askMetadata(this.#probe, `${path}?envelope=true`, sentBy(client));
        const isRefused = response.status === 401;
        const { access } = isRefused ? {} : ((await response.json()) as { access?: string });
        this.#access.set(`${this.#node.replica.version()} ${client} ${path}`, access);
      }
    }
  }

  /** Whether every address is served, and still gets each difference that a version of the data has made. */
  stillGet(version: number, isOfData: boolean): boolean {
    const [before, now] = [this.#truthAt(version - 1), this.#truthAt(this.#node.replica.version())];
    return [...this.#truthAt(version)].every(([client, { answers }]) =>
      [...answers].every(([path, is]) => {
        const [was, present] = [before, now].map((truth) => truth.get(client)?.answers.get(path));
        const stands = (at: string): boolean =>
          was?.get(at) === is?.get(at) || present?.get(at) === is?.get(at);
        return (
          present != null && (!isOfData || [...(was?.keys() ?? []), ...(is?.keys() ?? [])].every(stands))
        );
      }),
    );
  }

  /** What the guests lack of a version, as far as they follow it. Only the answers in `had` count. */
  lacks(version: number, had: readonly Got[] = this.got): string[] {
    const [before, after] = [this.#truthAt(version - 1), this.#truthAt(version)];
    const lacks: string[] = [];
    const present = this.#truthAt(this.#node.replica.version());
    for (const [client, { guest, answers }] of [...after, ...present]) {
      const got = this.#gotBy(guest, client, had);
      for (const path of this.#followedBy(guest, client))
        for (const mark of marksIn(answers.get(path) ?? null, version))
          if (!got.some((one) => has(one.values, mark) || this.#isHidden(mark, one, path, version)))
            lacks.push(`${client} at ${path} was never sent "${mark}"`);
    }
    for (const [client, { guest, answers }] of after) {
      if (before.get(client)?.guest !== guest) continue;
      const since = this.#gotBy(guest, client, had).filter(
        (one) => one.version >= version && one.values !== null,
      );
      for (const path of this.#followedBy(guest, client)) {
        const [was = null, is = null] = [before.get(client)?.answers.get(path), answers.get(path)];
        if (was !== null && is === null) lacks.push(`${client} at ${path} is locked out`);
        if (was === null || is === null) continue;
        for (const at of new Set([...was.keys(), ...is.keys()])) {
          const [old, value] = [was.get(at), is.get(at)];
          const replaces = (one: Got): boolean =>
            isAtOrBelow(at, one.path) ||
            (value === undefined
              ? has(before.get(one.client)?.answers.get(one.path) ?? null, old) || one.client !== client
              : has(one.values, value));
          if (old !== value && !since.some(replaces))
            lacks.push(`${client} at ${path} holds "${old}" for ${at}, not "${value}"`);
        }
      }
    }
    return lacks;
  }

  /** The present values that the guests follow, and that none of the answers in `had` has. */
  lacksPresent(had: readonly Got[]): string[] {
    return [...this.#truthAt(this.#node.replica.version())].flatMap(([client, { guest, answers }]) =>
      [...this.#followedBy(guest, client)]
        .filter((path) => !isSourcePath(path))
        .flatMap((path) => [...(answers.get(path)?.values() ?? [])])
        .filter((value) => !this.#gotBy(guest, client, had).some(({ values }) => has(values, value)))
        .map((value) => `${client} does not have "${value}"`),
    );
  }

  /** Whether an answer does not show a value that was stored at that time, as after a later rule. */
  #isHidden(mark: string, got: Got, path: string, version: number): boolean {
    const stored = this.#node.replica.state.read((view) => view.value('data', mark.split(' ')[0] ?? ''));
    const wasStored = stored === mark || this.#stored.get(got.version)?.has(mark) === true;
    return wasStored && got.version >= version && isAtOrBelow(path, got.path);
  }

  /** The requests that a guest would repeat from this address. None for a guest that is gone: no rollout lists it. */
  #followedBy(guest: string, client: string): Set<string> {
    const addresses = this.#clients.filter((one) => this.#lives.get(one)?.guest === guest);
    if (addresses.length > 0 && !addresses.includes(client)) return new Set();
    const isFromHere = (one: Got): boolean => one.client === client || addresses.length === 1;
    const exists = this.#node.replica.state.read((view) => {
      if (guest.startsWith('h-')) return view.registry().hostsBy('id', guest, { limit: 1 }).length > 0;
      const [, kind] = guest.split(' ');
      const isThere = kind === 'own' || findRange(view.registry(), client) !== null;
      return isThere && this.#lives.get(client)?.guest === guest;
    });
    return new Set(
      this.got.flatMap((one) => (exists && one.guest === guest && isFromHere(one) ? one.path : [])),
    );
  }

  /** Under the Metad API, an address is the same machine whatever its mapping. */
  #gotBy(guest: string, client: string, had: readonly Got[]): Got[] {
    const isByName = this.#node.replica.state.read((view) => {
      const [name = ''] = view.registry().hostsBy('id', guest, { limit: 1 });
      return (
        view.registry().host(name)?.isRegistered && view.registry().binding(client)?.bindsTokens !== false
      );
    });
    return had.filter((one) => one.guest === guest || (!isByName && one.client === client));
  }

  #truthAt(version: number): Truth {
    return this.#truths.get(version) ?? new Map();
  }

  async #take(client: string, path: string, response: Response): Promise<void> {
    const [guest, version] = [this.#identify(client), versionOf(response)];
    this.got.push({ guest, client, path, version, values: await valuesOf(response, path) });
  }

  /** The id of the host. Without one, the guest lasts while the address has its own mapping or rules, or while it has none. */
  #identify(client: string): string {
    return this.#node.replica.state.read((view) => {
      const id = view.registry().host(view.registry().binding(client)?.host ?? '')?.id;
      const kind = id ?? (view.grants().has(client) ? 'own' : 'free');
      const known = this.#lives.get(client);
      const life =
        known?.kind === kind ? known : { kind, guest: id ?? `${client} ${kind} ${view.version()}` };
      this.#lives.set(client, life);
      return life.guest;
    });
  }
}

/** A value that names its path and the version that wrote it. */
export function markOf(path: string, version: number): string {
  return `${path} v${version}`;
}

function marksIn(values: Values, version: number): string[] {
  return [...(values?.values() ?? [])].filter((value) => value.endsWith(` v${version}`));
}

function has(values: Values, value: string | undefined): boolean {
  return [...(values?.values() ?? [])].some((one) => one === value);
}

async function valuesOf(response: Response, path: string): Promise<Values> {
  if (response.status !== 200) return response.status === 404 ? new Map() : null;
  const text = await response.text();
  const values = new Map<string, string>();
  const add = (at: string, value: unknown): void => {
    if (typeof value === 'string') values.set(at, value);
    else
      for (const [name, below] of Object.entries(Object(value)))
        add(`${at === '/' ? '' : at}/${name}`, below);
  };
  add(path, response.headers.get('content-type')?.includes('json') ? JSON.parse(text) : text);
  return values;
}
