import { type Checked, invalidJson, ok, refuse } from '../http/problem.ts';
import { finish } from '../steps.ts';
import { measureShape } from './json-shape.ts';

/** A number that a double can't represent with the same digits, such as `1.10` or an ID of 19 digits. */
export class SentNumber {
  readonly text: string;

  constructor(text: string) {
    this.text = text;
  }

  /** Lets error messages show the value as it was sent. */
  toJSON(): string {
    return this.text;
  }
}

export type JsonScalar = null | boolean | number | string | SentNumber;

export interface JsonObject {
  readonly [name: string]: JsonValue;
}

/** A parsed JSON document. */
export type JsonValue = JsonScalar | readonly JsonValue[] | JsonObject;

/** Parses a body as JSON. If a key occurs twice, the last value is used. */
export function parseJson(text: string): Checked<JsonValue> {
  const shape = finish(measureShape(text, ANY_SIZE));
  return shape.type === 'ok' ? parseAtOnce(text) : shape;
}

const ANY_SIZE = { maxValues: Infinity, maxBranches: Infinity, maxItems: Infinity };

/** Parses a text whose shape has been checked. */
export function parseAtOnce(text: string): Checked<JsonValue> {
  try {
    return ok(INEXACT_NUMBER.test(text) ? JSON.parse(text, keepDigits) : JSON.parse(text));
  } catch (error) {
    if (error instanceof SyntaxError) return refuse(invalidJson(error.message));
    throw error;
  }
}

/**
 * Matches a document that may contain a `SentNumber`: an exponent, a fraction that ends in zero, 16 or more digits, or
 * `-0`. Only such documents are parsed with a reviver, which takes five times as long.
 */
const INEXACT_NUMBER = /(?:^|[:[,])\s*(?:-0|-?(?:\d+\.\d*0(?!\d)|[\d.]{16}|[\d.]+[eE]))/;

function keepDigits(_key: string, value: unknown, context?: { readonly source?: string }): unknown {
  const source = context?.source;
  if (typeof value !== 'number' || source === undefined || String(value) === source) return value;
  return new SentNumber(source);
}

export function isJsonArray(value: JsonValue): value is readonly JsonValue[] {
  return Array.isArray(value);
}

export function isJsonObject(value: JsonValue): value is JsonObject {
  return typeof value === 'object' && value !== null && !isJsonArray(value) && !(value instanceof SentNumber);
}
