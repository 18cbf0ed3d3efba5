// What programs written for 0.1.0 need. Only index.ts imports this file.

import type { IncomingMessage, RequestListener, ServerResponse } from 'node:http';
import { type ApiRequest, type ClaimantOf, operatorOf, type ResponseWriter } from './http/api-request.ts';
import { Budget, claimantAt } from './http/budget.ts';
import { continueOnRead, nodeBody as currentNodeBody, sendContinue } from './http/node-request.ts';
import { type Checked, type Problem, STATUS_OF } from './http/problem.ts';
import * as body from './http/read-body.ts';
import * as apps from './metad-apps.ts';
import { createGuard } from './routes/guard.ts';
import { parseJsonBody as parseCurrent } from './routes/json-body.ts';
import * as settings from './settings.ts';

/** @deprecated Use `Reason`. */
export type RefusalReason = 'noLeader' | 'overloaded' | 'tooLarge' | 'stateFull' | 'stopping';

interface StatusProblem extends Problem {
  /** @deprecated Use `STATUS_OF[problem.reason]`. */
  readonly status: number;
}

type StatusChecked<T> =
  { readonly type: 'ok'; readonly value: T } | { readonly type: 'problem'; readonly problem: StatusProblem };

function withStatus<T>(checked: Checked<T>): StatusChecked<T> {
  if (checked.type === 'ok') return checked;
  return { type: 'problem', problem: { ...checked.problem, status: STATUS_OF[checked.problem.reason] } };
}

/** Parses the JSON of a request. Refuses text that is invalid or nested too deeply. */
export function parseJsonBody(...args: Parameters<typeof parseCurrent>) {
  return withStatus(parseCurrent(...args));
}

/** @deprecated Use `createGuard`. */
export function createPortGuard(
  token: string | null,
  port: 'manage' | 'cluster',
): (request: Pick<ApiRequest, 'header'>) => StatusProblem | null {
  const tokens = token === null ? [] : [token];
  return (request) => {
    const header = (name: string) => request.header(name);
    // The caller has no way to list its host names, so only browsers are refused for theirs.
    const isOwnName = () => token !== null || (header('origin') ?? header('sec-fetch-site')) === undefined;
    const sender = createGuard({ port, tokens: () => tokens, isOwnName })({ header, socket: null });
    return 'reason' in sender ? { ...sender, status: STATUS_OF[sender.reason] } : null;
  };
}

/** @deprecated Use `createGuard`. */
export function createTokenCheck(token: string): (authorization: string | undefined) => boolean {
  const guard = createPortGuard(token, 'manage');
  return (value) => guard({ header: (name) => (name === 'authorization' ? value : undefined) }) === null;
}

/** @deprecated Use `outgoing.end(content)`. */
export function endWith(outgoing: ServerResponse, content: string | Buffer): void {
  outgoing.end(content);
}

/** @deprecated Use `continueOnRead`. */
export const inviteOnRead = continueOnRead;

/** @deprecated Use `createRouteApp`, which reads bodies itself. */
export const inviteBody = sendContinue;

/** @deprecated Use a `TextDecoder` with `fatal: true`. */
export class BodyText extends body.BodyText {
  override end(): StatusChecked<string> {
    return withStatus(super.end());
  }
}

/** @deprecated Use `ApiRequest['body']`. */
export interface BodySource {
  readonly announced: number;
  /** Whether the client waits for `100 Continue`. */
  readonly isHeldBack: boolean;
  /** Calls `take` with each chunk until it returns false. */
  read(take: (chunk: Uint8Array) => boolean): Promise<'read' | 'brokenOff'>;
}

/** @deprecated Use `createRouteApp`, which reads bodies itself. */
export function nodeBody(incoming: IncomingMessage): BodySource {
  const source = currentNodeBody(incoming);
  return {
    announced: source.announced,
    isHeldBack: source.awaitsContinue,
    read: (take) => new Promise((end) => source.read({ take, end })),
  };
}

/** @deprecated Use `createRouteApp`, which reads bodies itself. */
export function webBody(request: Request): BodySource {
  return {
    announced: Number(request.headers.get('content-length') ?? 0),
    isHeldBack: false,
    async read(take) {
      for await (const chunk of request.body ?? []) if (!take(chunk)) break;
      return 'read';
    },
  };
}

/** @deprecated Use `createRouteApp`, which reads bodies itself. */
export async function readBody(source: BodySource, maxBytes: number): Promise<StatusChecked<string>> {
  const request = { body: currentBody(source), claimant: claimantAt(''), onDone: () => undefined };
  const budget = new Budget({
    things: 'bytes',
    limit: Number.MAX_SAFE_INTEGER,
    maxShare: Number.MAX_SAFE_INTEGER,
  });
  return withStatus(await body.readBody(request, { maxBytes, budget }));
}

function currentBody(source: BodySource): body.BodySource {
  return {
    announced: source.announced,
    awaitsContinue: source.isHeldBack,
    read(sink) {
      source
        .read((chunk) => sink.take(chunk))
        .then(
          (how) => sink.end(how),
          () => sink.end('brokenOff'),
        );
    },
  };
}

export interface MetadSettings extends settings.MetadSettings {
  /** @deprecated Use `manageTokens`. */
  readonly manageToken?: string | null;
}

export const DEFAULT_METAD_SETTINGS: MetadSettings = {
  ...settings.DEFAULT_METAD_SETTINGS,
  manageToken: null,
};

export interface MetadDependencies extends apps.MetadDependencies {
  readonly settings: MetadSettings;
}

interface OldRequest extends Pick<ApiRequest, 'method' | 'target' | 'peerAddress' | 'header' | 'onGone'> {
  readonly body: BodySource;
}

/** @deprecated Use `manage.handle`. */
type OldManageHandler = (request: OldRequest, writer: Pick<ResponseWriter, 'answer'>) => void;

export interface MetadApps extends apps.MetadApps {
  readonly metadata: (request: ApiRequest | OldRequest, writer: ResponseWriter) => void;
  readonly manage: apps.MetadApps['manage'] & OldManageHandler;
  /** @deprecated Use `manage.listener`. */
  readonly manageListener: RequestListener;
}

/**
 * Builds the metadata API and the manage API of one node. It opens no port: the caller serves the listeners. Throws a
 * RangeError for an invalid setting.
 */
export function createMetadApps(dependencies: MetadDependencies): MetadApps {
  const { manageToken, ...given } = { ...DEFAULT_METAD_SETTINGS, ...dependencies.settings };
  const manageTokens = given.manageTokens.concat(manageToken ?? []);
  const current = apps.createMetadApps({ ...dependencies, settings: { ...given, manageTokens } });
  const manage: OldManageHandler = (old, writer) => {
    const { request, answer, done } = currentExchange(old, writer, operatorOf);
    const stream = () => Promise.reject(new Error('a streamed answer needs manage.handle'));
    current.manage.handle(request, { answer, stream, abort: done });
  };
  return {
    ...current,
    manage: Object.assign(manage, current.manage),
    manageListener: current.manage.listener,
    metadata(asked, writer) {
      if ('onDone' in asked) return current.metadata(asked, writer);
      const { request, answer } = currentExchange(asked, writer, current.claimants.ofRequest);
      current.metadata(request, { answer, open: (fields, id) => writer.open(fields, id) });
    },
  };
}

/** The request gives its budgets back when it is answered, or when its client disconnects. */
function currentExchange(old: OldRequest, writer: Pick<ResponseWriter, 'answer'>, claimantOf: ClaimantOf) {
  const { promise: ended, resolve: done } = Promise.withResolvers<void>();
  void ended.then(old.onGone(done));
  const request: ApiRequest = {
    method: old.method,
    target: old.target,
    peerAddress: old.peerAddress,
    socket: null,
    claimant: claimantOf(old),
    body: currentBody(old.body),
    header: (name) => old.header(name),
    onGone: (listener) => old.onGone(listener),
    onDone: (listener) => void ended.then(listener),
  };
  const answer: ResponseWriter['answer'] = (content, id) => {
    done();
    writer.answer(content, id);
  };
  return { request, answer, done };
}
