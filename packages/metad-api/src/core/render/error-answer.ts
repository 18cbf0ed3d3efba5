import type { Version } from '@metad/kv-store';
import type { Answer } from '../http/answer.ts';
import { ERROR_HEADER } from '../http/headers.ts';
import type { Form } from '../http/negotiate.ts';
import type { Problem } from '../http/problem.ts';
import { problemAnswer } from './render.ts';

export const PLAIN_TEXT: Form = { format: 'text', pretty: false };

/**
 * Creates the response for any error of the metadata API except 404, which has a format of its own. The body is plain
 * text, because clients that ignore the status would mistake JSON for data.
 */
export function errorAnswer(problem: Problem, version: Version | null): Answer {
  const headers = { ...problem.headers, [ERROR_HEADER]: problem.reason };
  const answer = problemAnswer({ ...problem, headers }, PLAIN_TEXT, version);
  return problem.summary === undefined ? answer : { ...answer, summary: problem.summary };
}
