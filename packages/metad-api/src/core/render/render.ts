import type { AccessRule, Leaf, Version } from '@metad/kv-store';
import { type Answer, answerOf } from '../http/answer.ts';
import type { Form } from '../http/negotiate.ts';
import { headersOf, type Problem, STATUS_OF } from '../http/problem.ts';
import { compareUtf8 } from '../sort.ts';
import { StepMeter } from '../steps.ts';
import {
  type Document,
  type DocumentWriter,
  documentOf,
  record,
  writeDocument,
  writePart,
} from './document.ts';
import { JsonWriter } from './json-writer.ts';
import type { ReadResult } from './read-result.ts';
import { textLines, writeTree } from './tree-writer.ts';
import { YamlWriter } from './yaml-writer.ts';

/** A text that identifies the form, for cache keys. */
export function formKeyOf({ format, pretty }: Form): string {
  return pretty ? `${format}+` : format;
}

/** Clients and their rules, sorted by address. */
export type RuleSets = readonly (readonly [client: string, rules: readonly AccessRule[]])[];

const CONFIRMATION = { code: 200, type: 'OK' };

/** Renders data in pieces of text. Each piece takes one step, and may be empty. See `Steps`. */
export function* renderResult(
  found: Exclude<ReadResult, { type: 'missing' }>,
  form: Form,
): Generator<string> {
  if (found.type === 'leaf') yield form.format === 'text' ? found.value : renderDocument(found.value, form);
  else if (form.format === 'text') yield* textLines(found.leaves);
  else yield* writeTree(found, writerOf(form));
}

/** Joins the pieces of a small text. */
export function textOf(pieces: Generator<string>): string {
  let text = '';
  for (const piece of pieces) text += piece;
  return text;
}

export function writerOf(form: Form, depth = 0): DocumentWriter {
  return form.format === 'yaml' ? new YamlWriter(depth) : new JsonWriter(form, depth);
}

/** Renders the response to a successful write. */
export function renderConfirmation(form: Form, message?: string): string {
  if (form.format === 'text') return message === undefined ? 'OK' : `OK: ${message}`;
  return renderDocument(record(message === undefined ? CONFIRMATION : { ...CONFIRMATION, message }), form);
}

export function renderProblem(problem: Problem, form: Form): string {
  if (form.format === 'text') return `${problem.message}\n`;
  const { reason, message, details } = problem;
  const more = details?.cause === undefined ? {} : { details: documentOf(details) };
  return renderDocument(record({ code: STATUS_OF[reason], message, type: 'ERROR', ...more }), form);
}

export function problemAnswer(problem: Problem, form: Form, version: Version | null): Answer {
  const status = STATUS_OF[problem.reason];
  return answerOf({ status, form, body: renderProblem(problem, form), version, headers: headersOf(problem) });
}

/** Renders rules in pieces of text. Each piece takes one step. */
export function* renderRuleSets(ruleSets: RuleSets, form: Form): Generator<string> {
  const lines: string[] = [];
  const writer = writerOf(form);
  const isText = form.format === 'text';
  const take = (): string => (isText ? lines.splice(0).join('') : writer.take());
  const meter = new StepMeter();
  if (!isText) writer.beginObject();
  for (const [client, rules] of ruleSets) {
    if (isText) lines.push(...textLines(ruleLeaves(client, rules)));
    else writeRules(client, rules, writer);
    const characters = rules.reduce((sum, { path }) => sum + path.length, client.length);
    if (meter.shouldYieldAfter(1 + rules.length, characters)) yield take();
  }
  if (!isText) writer.endObject();
  yield take();
}

function writeRules(client: string, rules: readonly AccessRule[], writer: DocumentWriter): void {
  writer.name(client);
  const list = rules.map(({ path, mode }) => record({ path, mode }));
  writePart(list, writer);
}

/** Renders any other document, such as that of `/health`. The text format shows it as JSON. */
export function renderDocument(document: Document, form: Form): string {
  return writeDocument(document, writerOf(form));
}

/**
 * Returns the rules of one client as leaves, sorted by path. Clients that are sorted by address then give sorted lines,
 * too. Only a dot sorts before the slash after an address, and no address consists of another address followed by a
 * dot.
 */
function ruleLeaves(client: string, rules: readonly AccessRule[]): Leaf[] {
  const leaves = rules.flatMap(({ path, mode }, i): Leaf[] => [
    [`/${client}/${i}/mode`, String(mode)],
    [`/${client}/${i}/path`, path],
  ]);
  return leaves.sort(([a], [b]) => compareUtf8(a, b));
}
