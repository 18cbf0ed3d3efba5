import type { Key, Locate } from '../files/places.ts';
import { EMPTY_MAP, isList, isYamlMap, Literal, textOf, type Value, type YamlMap } from '../files/value.ts';
import { type Address, parseAddress } from './addresses.ts';

// Helpers for reading a parsed `network-config`. A `Field` is one value and a `Section` is one map. They never throw:
// they add a warning to the file's `Findings`, and the translation goes on with the rest.

/** Maximum length of a text. The translation repeats names, so long ones would multiply its size. */
const MAX_TEXT_CHARACTERS = 255;
/**
 * Maximum number of list items in one file: addresses, routes, name servers and all others. It bounds the work, as each
 * route is compared with each address.
 */
const MAX_ITEMS = 1000;

/** The warnings about one file and its translation into OpenStack's `network_data.json`. Each starts with its place. */
export class Findings {
  /** Mistakes in the file itself, which NoCloud serves unchanged. */
  readonly faults: string[] = [];
  /** Differences between the file and its translation. */
  readonly gaps: string[] = [];
  /** The MAC addresses by which the file selects NICs. */
  readonly macs: string[] = [];
  /** Whether an address or a whole link is missing in the translation. */
  isIncomplete = false;
  readonly #locate: Locate;
  #items = 0;

  constructor(locate: Locate) {
    this.#locate = locate;
  }

  /** Counts the items of a list. Returns false, with a warning, if the file has too many. */
  admits(key: Key, items: number): boolean {
    const isWithinLimit = this.#items + items <= MAX_ITEMS;
    if (isWithinLimit) this.#items += items;
    else
      this.drop(
        key,
        `this list is omitted from the OpenStack network data, because the lists of the file have more than ${MAX_ITEMS} items in total`,
      );
    return isWithinLimit;
  }

  fault(key: Key, text: string): undefined {
    this.faults.push(`${this.#locate(key)}: ${text}`);
  }

  gap(
    key: Key,
    text = "OpenStack's format can't express this setting, so only guests that use NoCloud get it",
  ): undefined {
    this.gaps.push(`${this.#locate(key)}: ${text}`);
  }

  /** Like `gap`, for a whole link or address that is left out. It also marks the translation as incomplete. */
  drop(key: Key, text?: string): undefined {
    this.isIncomplete = true;
    this.gap(key, text);
  }
}

/** A value of the file, or a missing one. Its readers return undefined for a missing value, and warn of a wrong one. */
export class Field {
  readonly key: Key;
  readonly value: Value | undefined;
  readonly findings: Findings;

  constructor(key: Key, value: Value | undefined, findings: Findings) {
    this.key = key;
    this.value = value instanceof Literal && value.json === 'null' ? undefined : value;
    this.findings = findings;
  }

  required(): this {
    if (this.value === undefined) this.findings.fault(this.key, 'is missing');
    return this;
  }

  parse<T>(expected: string, parse: (text: string) => T | undefined): T | undefined {
    if (this.value === undefined) return undefined;
    const text = textOf(this.value);
    const parsed = text === undefined || text.length > MAX_TEXT_CHARACTERS ? undefined : parse(text);
    return parsed ?? this.findings.fault(this.key, `expected ${expected}`);
  }

  text(): string | undefined {
    return this.parse(`a string of up to ${MAX_TEXT_CHARACTERS} characters`, (text) => text);
  }

  oneOf(choices: readonly string[]): string | undefined {
    return this.parse(`one of ${choices.join(', ')}`, (text) => choices.find((one) => one === text));
  }

  /** Reads a boolean, in any spelling that netplan accepts. */
  flag(): boolean | undefined {
    return this.parse('true or false', (text) =>
      /^(?:true|yes|on|y)$/i.test(text) ? true : /^(?:false|no|off|n)$/i.test(text) ? false : undefined,
    );
  }

  number(min = 0, max = 2 ** 32 - 1): number | undefined {
    const written = this.value instanceof Literal ? this.value.json : undefined;
    return this.parse(`a number from ${min} to ${max}`, (text) => {
      const number = /^\d+$/.test(written ?? text) ? Number(written ?? text) : Number.NaN;
      return number >= min && number <= max ? number : undefined;
    });
  }

  address(): Address | undefined {
    return this.parse('an IP address', parseAddress);
  }

  /** `isAwaited`: whether cloud-init waits for a NIC with exactly this text, to rename it. */
  mac(isAwaited = false): string | undefined {
    if (isAwaited && /[A-F]/.test(textOf(this.value) ?? ''))
      this.findings.fault(
        this.key,
        'with the NoCloud data source, cloud-init fails unless this MAC address is in lower case',
      );
    if (this.value instanceof Literal && this.value.text.includes(':'))
      this.findings.fault(this.key, 'cloud-init reads this MAC address as a number; add quotes');
    if (/^(?:[\da-f]{2}:){19}[\da-f]{2}$/i.test(textOf(this.value) ?? ''))
      return this.findings.gap(
        this.key,
        "OpenStack's format has no InfiniBand addresses, so this address is omitted from the OpenStack network data",
      );
    return this.parse('a MAC address', (text) =>
      /^(?:[\da-f]{2}:){5}[\da-f]{2}$/i.test(text) ? text.toLowerCase() : undefined,
    );
  }

  items(): Field[] {
    const { key, value = [], findings } = this;
    if (isList(value))
      return findings.admits(key, value.length)
        ? value.map((item, i) => new Field([...key, i], item, findings))
        : [];
    findings.fault(key, 'expected a list');
    findings.isIncomplete = true;
    return [];
  }

  /** The items of a list, or the words of a text. */
  words(): Field[] {
    const { key, value, findings } = this;
    const words = textOf(value)
      ?.trim()
      .split(/\s+/, MAX_ITEMS + 1);
    if (words === undefined) return this.items();
    return findings.admits(key, words.length) ? words.map((word) => new Field(key, word, findings)) : [];
  }

  section(): Section {
    const { key, value = EMPTY_MAP, findings } = this;
    if (!isYamlMap(value)) findings.fault(key, 'expected a map');
    return new Section(key, isYamlMap(value) ? value : EMPTY_MAP, findings);
  }
}

/** A map of the file. It remembers the keys that were read, so that no other key is lost without a warning. */
export class Section {
  readonly key: Key;
  readonly findings: Findings;
  readonly #map: YamlMap;
  readonly #unread: Set<string>;

  constructor(key: Key, map: YamlMap, findings: Findings) {
    this.key = key;
    this.findings = findings;
    this.#map = map;
    this.#unread = new Set(map.keys());
  }

  has(name: string): boolean {
    return this.#map.has(name);
  }

  get(name: string): Field {
    this.#unread.delete(name);
    return new Field([...this.key, name], this.#map.get(name), this.findings);
  }

  unread(): string[] {
    return [...this.#unread];
  }

  /** Reads all fields that were not read yet. */
  rest(): (readonly [name: string, field: Field])[] {
    return this.unread().map((name) => [name, this.get(name)]);
  }

  /** Warns of all keys that were not read, except those that have their default value. */
  finish(defaults: Readonly<Record<string, string>> = {}): void {
    for (const [name, { key, value }] of this.rest()) {
      const isEmpty = value === undefined || (isList(value) && value.length === 0);
      const text = value instanceof Literal ? value.json : value;
      if (!isEmpty && text !== defaults[name]) this.findings.gap(key);
    }
  }
}

/** Reads each field, and leaves out the wrong ones. */
export function readAll<T>(fields: readonly Field[], read: (field: Field) => T | undefined): T[] {
  return fields.map(read).filter((one) => one !== undefined);
}
