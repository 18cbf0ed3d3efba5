import type { HostAccess } from '@metad/kv-store/internal/vm';
import { quote } from '../../core/render/quote.ts';

// Phrases that the isolation warnings share.

export type Owner = Pick<HostAccess, 'networks' | 'tenant'>;

export function describeOwner({ networks, tenant }: Owner): string {
  return `${describeNetworks(networks)}${tenant === '' ? '' : `, tenant ${quote(tenant)}`}`;
}

export function describeNetworks(networks: readonly string[]): string {
  if (networks.length === 0) return 'no network';
  const shown = networks.length > 3 ? [...networks.slice(0, 3), '...'] : networks;
  return `${networks.length === 1 ? 'network' : 'networks'} ${shown.join(', ')}`;
}

/** A warning about one host or address. Warnings with equal `facts` differ only in that name. */
export interface NamedWarning {
  readonly text: string;
  readonly name: string;
  readonly facts: string;
}

const MAX_OTHER_NAMES = 3;

/** Joins warnings that differ only in a name, so that those of a bulk edit don't crowd out all others. */
export class JoinedWarnings {
  readonly #byFacts = new Map<string, { readonly text: string; readonly names: Set<string> }>();

  get size(): number {
    return this.#byFacts.size;
  }

  add(warning: string | NamedWarning): void {
    const { text, name, facts } =
      typeof warning === 'string' ? { text: warning, name: '', facts: warning } : warning;
    if (!this.#byFacts.has(facts)) this.#byFacts.set(facts, { text, names: new Set() });
    this.#byFacts.get(facts)?.names.add(name);
  }

  *[Symbol.iterator](): Iterator<string> {
    for (const { text, names } of this.#byFacts.values()) {
      const [, ...others] = names;
      const shown = others.slice(0, MAX_OTHER_NAMES).map(quote);
      if (others.length > shown.length) shown.push('...');
      yield others.length === 0 ? text : `${text}; likewise for ${others.length} more: ${shown.join(', ')}`;
    }
  }
}
