import { badRequest, type Checked, type Problem, shedWrite } from '../http/problem.ts';
import { readBody } from '../http/read-body.ts';
import type { Endpoint, PortContext } from '../routing/context.ts';
import type { JsonValue } from '../routing/json-body.ts';
import { checkUniqueKeys, measureShape, type Shape, shapeLimits } from '../routing/json-shape.ts';
import { parseInSteps } from '../routing/large-json.ts';
import { inTurns } from '../scheduler.ts';
import { finish, MAX_STEP_CHARACTERS, type Steps } from '../steps.ts';

const JSON_TYPE = 'application/json';
const NO_BODY = Promise.resolve('');
const IGNORED_BODY = badRequest('this route takes no body; specify the change in the path and the query');
const NO_MEMORY = shedWrite('this node has too many large writes in progress');

/** The memory that a value takes as a part of the document, as a leaf, and in the lists from which a command is encoded. */
const BYTES_PER_VALUE = 256;
/** A key or a value is copied into the document, the command, the message to the consensus thread, and the log entry. */
const BYTES_PER_CHARACTER = 5;

/**
 * Reads the body, which must be UTF-8, within the limits and the client's budget. A declared JSON body is parsed in steps,
 * for `c.req.valid('json')`. Any other body is available from `c.req.text()`. `x-max-body-values` lowers the maximum
 * number of values. A number such as `1.10` becomes a `SentNumber`, and an omitted optional body is null.
 *
 * This replaces Hono's `bodyLimit` and JSON parser, which do not support budgets, `100 Continue`, exact numbers or
 * parsing in steps. A body can take long to arrive, so the sender's rights are checked again at the end.
 */
export async function takeBody(c: PortContext): Promise<Problem | null> {
  const { endpoint, http, port } = c.var;
  const { declared, miss } = endpoint;
  const body = declared?.request?.body;
  const expectsBody = declared === undefined ? !['GET', 'HEAD'].includes(http.method) : body !== undefined;
  if (miss !== undefined || !expectsBody) {
    Object.assign(c.req.bodyCache, { text: NO_BODY });
    return miss === undefined && ['PUT', 'DELETE'].includes(http.method) ? await refuseBody(c) : null;
  }
  const { limits, transfers } = port;
  const text = await readBody(http, { maxBytes: limits.maxBodyBytes, budget: transfers.received });
  if (text.type === 'problem') {
    const { reason, message } = text.problem;
    return reason === 'tooManyRequests' || reason === 'unavailable'
      ? shedWrite(message, reason)
      : text.problem;
  }
  const isJson = body?.content[JSON_TYPE] !== undefined;
  if (!isJson || !c.var.isPlain) Object.assign(c.req.bodyCache, { text: Promise.resolve(text.value) });
  if (declared === undefined) {
    const { url, method, headers, signal } = c.req.raw;
    c.req.raw = new Request(url, { method, headers, signal, body: text.value });
  } else if (isJson) {
    const sent = !body.required && text.value.trim() === '' ? 'null' : text.value;
    // A small body takes one step, and so needs no promises.
    const isSmall = sent.length <= MAX_STEP_CHARACTERS;
    const measuring = measureShape(sent, shapeLimits(limits, declared['x-max-body-values']));
    const shape = isSmall ? finish(measuring) : await inTurns(measuring);
    if (shape.type === 'problem') return shape.problem;
    const bytes = parsedBytesOf(sent, shape.value, c.req.path);
    const turn = transfers.parsed.enter(bytes, (giveUp) => http.onDone(giveUp));
    const endTurn = turn instanceof Promise ? await turn : turn;
    if (endTurn === null) return NO_MEMORY;
    c.set('endTurn', endTurn);
    const parsing = parseBody(sent, endpoint);
    const json = isSmall ? finish(parsing) : await inTurns(parsing);
    if (json.type === 'problem') return json.problem;
    c.req.addValidatedData('json', json.value as object);
    if (!c.var.isPlain) offerToHono(c, json.value);
  }
  return c.var.findWithdrawalAfterWait();
}

function* parseBody(text: string, { needsUniqueKeys }: Endpoint): Steps<Checked<JsonValue>> {
  const json = yield* parseInSteps(text);
  const keys = json.type === 'ok' && needsUniqueKeys ? yield* checkUniqueKeys(text) : json;
  return keys.type === 'ok' ? json : keys;
}

/**
 * Refuses a body that the route would ignore. For example, a DELETE that lists children in its body would delete their
 * parent. The headers are not enough to decide, because some clients and proxies send an empty body in chunks.
 */
async function refuseBody(c: PortContext): Promise<Problem | null> {
  const http = c.get('http');
  // With `Expect`, Node.js sends the body of a DELETE later, and announces neither a length nor chunks.
  if (
    http.body.awaitsContinue &&
    (http.header('content-length') ?? http.header('transfer-encoding')) === undefined
  )
    return IGNORED_BODY;
  const blank = c.req.method === 'PUT' ? '{}' : '';
  const limits = { maxBytes: blank.length, budget: c.get('port').transfers.received };
  const text = await readBody(http, limits);
  if (text.type === 'ok')
    return ['', blank].includes(text.value) ? c.var.findWithdrawalAfterWait() : IGNORED_BODY;
  return text.problem.reason === 'tooLarge' ? IGNORED_BODY : text.problem;
}

/** Estimates the memory of a write in progress. It can be a thousand times the size of the body, as each value gets its full path. */
function parsedBytesOf(text: string, { values, pathCharacters }: Shape, path: string): number {
  return (
    BYTES_PER_VALUE * values + BYTES_PER_CHARACTER * (text.length + pathCharacters + values * path.length)
  );
}

/**
 * Gives the parsed body to Hono's own middleware and to the validator of `app.openapi`. It also sets the content type,
 * because the validator would refuse the form content type, which `curl -d` sends.
 */
function offerToHono(c: PortContext, document: JsonValue): void {
  c.req.json = async <T>() => document as T;
  if (c.req.header('content-type') !== JSON_TYPE) c.req.raw.headers.set('content-type', JSON_TYPE);
}
