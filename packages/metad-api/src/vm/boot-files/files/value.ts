import { escapeCharacter } from '../../../core/escape.ts';

/** A YAML scalar that cloud-init reads as null, a boolean or a number, not as a string. */
export class Literal {
  /** The scalar as it was written. Empty for null. */
  readonly text: string;
  readonly json: string;

  constructor(text: string, json = text) {
    this.text = text;
    this.json = json;
  }
}

export type Value = string | Literal | readonly Value[] | YamlMap;
export type YamlMap = ReadonlyMap<string, Value>;

export const EMPTY_MAP: YamlMap = new Map();

export function isYamlMap(value: Value | undefined): value is YamlMap {
  return value instanceof Map;
}

export function isList(value: Value | undefined): value is readonly Value[] {
  return Array.isArray(value);
}

/** Creates a map from an object, and leaves out undefined fields. */
export function yamlMapOf(fields: Readonly<Record<string, Value | undefined>>): YamlMap {
  return new Map(Object.entries(fields).filter((entry): entry is [string, Value] => entry[1] !== undefined));
}

/** The text of a scalar. Undefined for an empty one, and for a collection. */
export function textOf(value: Value | undefined): string | undefined {
  return (typeof value === 'string' ? value : value instanceof Literal ? value.text : '') || undefined;
}

export function valueAt(value: Value | undefined, ...names: readonly string[]): Value | undefined {
  return names.reduce((at, name) => (isYamlMap(at) ? at.get(name) : undefined), value);
}

/** Types an unquoted scalar as cloud-init's parser does, which follows YAML 1.1. Dates stay text. */
export function plainValue(text: string): string | Literal {
  if (/^(?:~|null|Null|NULL|)$/.test(text)) return new Literal('', 'null');
  if (/^(?:true|True|TRUE|yes|Yes|YES|on|On|ON)$/.test(text)) return new Literal(text, 'true');
  if (/^(?:false|False|FALSE|no|No|NO|off|Off|OFF)$/.test(text)) return new Literal(text, 'false');
  if (text.length > MAX_NUMBER_CHARACTERS) return text;
  // A number in base 60 is nearly always a MAC address or a time.
  if (/^[1-9]\d*(?::[0-5]?\d)+$/.test(text)) return new Literal(text, `"${text}"`);
  const [, sign = '', digits = ''] = /^([-+]?)(\d.*)$/.exec(text) ?? [];
  const number = numberOf(digits.replaceAll('_', ''));
  return number === null ? text : new Literal(text, sign.replace('+', '') + number);
}

const MAX_NUMBER_CHARACTERS = 100;

function numberOf(digits: string): string | null {
  if (/^(?:0|[1-9]\d*)(?:\.\d+(?:[eE][-+]\d+)?)?$/.test(digits)) return digits;
  if (/^0[0-7]+$/.test(digits)) return String(BigInt(`0o${digits}`));
  return /^0(?:x[\da-fA-F]+|b[01]+)$/.test(digits) ? String(BigInt(digits)) : null;
}

/** Writes JSON that a YAML 1.1 parser reads as the same value. */
export function jsonOf(value: Value): string {
  if (value instanceof Literal) return value.json;
  if (isList(value)) return `[${value.map(jsonOf).join()}]`;
  if (isYamlMap(value))
    return `{${[...value].map(([name, one]) => `${jsonOf(name)}:${jsonOf(one)}`).join()}}`;
  return JSON.stringify(value).replace(/[\x7f-\x9f\u2028\u2029\ufffe\uffff]/g, escapeCharacter);
}
