import { type Checked, invalidJson, ok, refuse } from '../http/problem.ts';
import { MAX_STEP_CHARACTERS, StepMeter, type Steps } from '../steps.ts';
import { type JsonScalar, type JsonValue, parseAtOnce, SentNumber } from './json-body.ts';
import { endOfString } from './json-shape.ts';

/** Parses a text whose shape has been checked, in steps. With megabytes of short keys, `JSON.parse` would delay all other requests. */
export function* parseInSteps(text: string): Steps<Checked<JsonValue>> {
  if (text.length <= MAX_STEP_CHARACTERS) return parseAtOnce(text);
  const tokens = new Tokens(text);
  try {
    return ok(yield* parse(tokens));
  } catch (error) {
    if (!(error instanceof SyntaxError)) throw error;
    return refuse(invalidJson(`${error.message}, near character ${tokens.at} of the body`));
  }
}

/** An object or a list whose end has not been read. */
interface OpenContainer {
  readonly value: JsonValue[] | Record<string, JsonValue>;
  readonly end: ']' | '}';
}

/** Parses without recursion: `outer` is the stack of open containers, and `top` a list that receives the document. */
function* parse(tokens: Tokens): Steps<JsonValue> {
  const meter = new StepMeter();
  const document: JsonValue[] = [];
  const top: OpenContainer = { value: document, end: ']' };
  const outer: OpenContainer[] = [];
  let parent = top;
  for (;;) {
    const start = tokens.at;
    const opened = readValue(tokens, parent);
    if (meter.shouldYieldAfter(1, tokens.at - start)) yield;
    if (opened !== null) {
      outer.push(parent);
      parent = opened;
    }
    while (parent !== top && tokens.skip(parent.end)) parent = outer.pop() ?? top;
    if (parent === top) break;
    if (parent !== opened) tokens.expect(',');
  }
  tokens.expect('');
  return document[0] ?? null;
}

/** Adds the next value to its parent. Returns the value if it is an object or a list, whose content follows. */
function readValue(tokens: Tokens, { value: parent }: OpenContainer): OpenContainer | null {
  const name = Array.isArray(parent) ? '' : tokens.name();
  let opened: OpenContainer | null = null;
  if (tokens.skip('[')) opened = { value: [], end: ']' };
  else if (tokens.skip('{')) opened = { value: {}, end: '}' };
  const value = opened?.value ?? tokens.scalar();
  if (Array.isArray(parent)) parent.push(value);
  else if (name !== '__proto__') parent[name] = value;
  else Object.defineProperty(parent, name, { value, enumerable: true, writable: true, configurable: true });
  return opened;
}

const SPACE = /[ \t\n\r]*/y;
const WORD = /[\w.+-]*/y;

/** The lexer. It finds the ends of tokens, and `JSON.parse` decodes them. Invalid JSON throws a SyntaxError. */
class Tokens {
  at = 0;
  readonly #text: string;

  constructor(text: string) {
    this.#text = text;
  }

  /** Skips the character if it is the next one. The empty string stands for the end of the text. */
  skip(character: string): boolean {
    if (this.#peek() !== character) return false;
    this.at += 1;
    return true;
  }

  expect(character: string): void {
    if (!this.skip(character)) throw new SyntaxError(`expected ${character ? `"${character}"` : 'the end'}`);
  }

  /** Reads the name of a field, and skips its colon. */
  name(): string {
    const name = this.scalar();
    if (typeof name !== 'string') throw new SyntaxError('expected a name in double quotes');
    this.expect(':');
    return name;
  }

  scalar(): JsonScalar {
    const end = this.#peek() === '"' ? endOfString(this.#text, this.at + 1) + 1 : this.#endOf(WORD);
    if (end === this.at) throw new SyntaxError('expected a value');
    const source = this.#text.slice(this.at, end);
    const value: JsonScalar = JSON.parse(source);
    this.at = end;
    return typeof value === 'number' && String(value) !== source ? new SentNumber(source) : value;
  }

  #peek(): string {
    if (this.#text.charAt(this.at) <= ' ') this.at = this.#endOf(SPACE);
    return this.#text.charAt(this.at);
  }

  #endOf(pattern: RegExp): number {
    pattern.lastIndex = this.at;
    pattern.test(this.#text);
    return pattern.lastIndex;
  }
}
