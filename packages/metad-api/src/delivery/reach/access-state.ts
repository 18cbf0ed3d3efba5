import type { Setting, StateView } from '@metad/kv-store';
import type { AccessChange, Grant, HostRecord, Preview } from '@metad/kv-store/internal';
import { NO_GRANT } from '@metad/kv-store/internal/host-model';
import { addressOf, inNetwork } from '../../http/client-name.ts';
import { prefixLengthOf } from '../../http/prefix-set.ts';
import { readPolicy, type SessionPolicy } from '../../sessions/policy.ts';
import { LOOK_LEAVES, type Steps } from '../../steps.ts';
import { findRange } from '../../view/ranges.ts';
import { Admission } from '../scan/admission.ts';
import type { Scan } from '../scan/scans.ts';

/** The mapping and the rules that apply to a client, and the range that gives them. */
export interface Source {
  readonly grant: Grant;
  readonly range?: string;
}

/** The two sides of a write. */
export interface Sides {
  readonly before: AccessState;
  readonly after: AccessState;
}

/** Everything but the data that decides what guests get: the present state, or that state with the changes of a preview. */
export class AccessState {
  readonly policy: SessionPolicy;
  readonly admission: Admission;
  /** The addresses whose host, mapping or rules the preview sets. */
  readonly changedClients = new Map<string, { readonly host: string | null; readonly grant: Grant }>();
  /** The hosts whose records it changes, by their new instance ids. */
  readonly changedInstances = new Map<string, string>();
  readonly #view: StateView;
  /** By kind and name. Null: the row is removed. */
  readonly #records = new Map<string, string | null>();
  readonly #newFiles = new Set<string>();
  #hasNewRanges = false;

  private constructor(view: StateView, policy: SessionPolicy) {
    this.#view = view;
    this.policy = policy;
    this.admission = new Admission(this);
  }

  static *around({ view, meter }: Scan, preview: Preview): Steps<Sides> {
    const before = new AccessState(view, readPolicy(view));
    yield;
    const { sessionSettings } = preview;
    const after = new AccessState(view, sessionSettings ? policyIn(sessionSettings) : before.policy);
    for (const { kind, path, after: text } of preview.changes) {
      if (kind === 'host' || kind === 'file') after.#records.set(`${kind} ${path}`, text);
      if (kind === 'file' && text !== null) after.#newFiles.add(path.slice(0, path.indexOf('/')));
      if (kind === 'host' && text !== null) after.changedInstances.set(JSON.parse(text).instanceId, path);
      if (meter.isFullWith(kind === 'host' ? LOOK_LEAVES : 1, 0)) yield;
    }
    // An address may leave one host and join another, in any order of the changes.
    for (const change of preview.access) {
      for (const [client] of change.type === 'host' ? (change.before?.addresses ?? []) : [])
        after.changedClients.set(client, { host: null, grant: NO_GRANT });
      if (meter.isFullWith(1, 0)) yield;
    }
    for (const change of preview.access) {
      after.#take(change);
      if (meter.isFullWith(LOOK_LEAVES, 0)) yield;
    }
    return { before, after };
  }

  #take(change: AccessChange): void {
    switch (change.type) {
      case 'client': {
        const host = this.hostOf(change.name);
        this.changedClients.set(change.name, { host, grant: change.after });
        return;
      }
      case 'host':
        this.#records.set(`session ${change.name}`, change.after?.session ?? null);
        if (change.after === null) this.#records.set(`host ${change.name}`, null);
        for (const [client, grant] of change.after?.addresses ?? [])
          this.changedClients.set(client, { host: change.name, grant });
        return;
      case 'range':
        this.#records.set(`range ${change.name}`, change.after && JSON.stringify(change.after));
        this.#hasNewRanges ||= change.before === null;
        return;
      case 'network':
        this.#records.set(`network ${change.name}`, change.after);
        return;
      case 'restored':
      case 'unknown':
        return;
    }
  }

  record(kind: 'host' | 'session' | 'range' | 'network', name: string): string | null {
    const changed = this.#records.get(`${kind} ${name}`);
    return changed === undefined ? (this.#view.registry().row(kind, name)?.value ?? null) : changed;
  }

  host(name: string): HostRecord | null {
    return JSON.parse(this.record('host', name) ?? 'null');
  }

  hostOf(client: string): string | null {
    const changed = this.changedClients.get(client);
    return changed === undefined ? (this.#view.registry().binding(client)?.host ?? null) : changed.host;
  }

  hasBootFiles(host: string | null): boolean {
    if (host === null) return false;
    const isKept = ({ name }: { readonly name: string }) =>
      this.#records.get(`file ${host}/${name}`) !== null;
    return this.#newFiles.has(host) || this.#view.registry().files(host).some(isKept);
  }

  /** Null for a stranger. */
  sourceOf(client: string): Source | null {
    const grant = this.changedClients.get(client)?.grant ?? this.#view.effects().grant(client);
    const isOwn = grant.mapping.length > 0 || grant.rules !== null || this.hostOf(client) !== null;
    return isOwn ? { grant } : this.#rangeAround(client, Number.POSITIVE_INFINITY);
  }

  /** The source of the addresses of a range: that range, or if it is missing the next one around it. */
  sourceOfRange(range: string): Source | null {
    const [prefix, network] = [addressOf(range), range.split('@')[1]];
    const first = prefix.slice(0, prefix.indexOf('/'));
    return this.#rangeAround(
      network === undefined ? first : inNetwork(first, network),
      prefixLengthOf(prefix),
    );
  }

  #rangeAround(client: string, maxLength: number): Source | null {
    const registry = this.#view.registry();
    const found = findRange(
      {
        // These names only let the search skip lengths.
        names: (kind, page) => (this.#hasNewRanges ? [''] : registry.names(kind, page)),
        row: (_, name) => {
          const value = this.record('range', name);
          return value !== null && prefixLengthOf(addressOf(name)) <= maxLength ? { value } : undefined;
        },
      },
      client,
    );
    return found && { grant: JSON.parse(found.grant), range: found.name };
  }
}

function policyIn(all: readonly Setting[]): SessionPolicy {
  const byName = new Map(all);
  return readPolicy({
    setting: (name) => byName.get(name),
    settings: (prefix) => all.filter(([name]) => name.startsWith(prefix)),
  });
}
