import type { Replica, SurveyOutcome } from '../replica.ts';
import type { RequestKind } from './client-record.ts';
import { ANY_GROUP } from './request-log.ts';
import { MAX_SURVEYED_CLIENTS, type Question, readAnswer, type SurveyAnswer } from './survey.ts';

/** The latest request of one client for one path, at one node. See `PathEntry`. */
export interface SeenRequest {
  readonly node: number;
  readonly client: string;
  readonly method: string;
  readonly path: string;
  readonly kind: RequestKind;
  readonly status: number;
  readonly version: number;
  readonly sentVersion: number;
  readonly reason: string | null;
  /** In ms since 1970, by the clock of the node that gathers. */
  readonly time: number;
  readonly count: number;
  readonly open: number;
  readonly wasRegistered: boolean;
}

/** What all nodes know of one client. */
export interface SeenClient {
  readonly requests: SeenRequest[];
  /** See `Forgotten`. */
  readonly forgotten: { node: number; version: number; time: number; isOnlyBoot: boolean }[];
}

/** What one member has said about itself. Times are like those of `SeenRequest`. */
export interface SurveyedNode {
  readonly id: number;
  /** Why it has not answered; null if it has. */
  silence: string | null;
  version: number;
  loss: { readonly cause: string; readonly version: number; readonly time: number } | null;
  overflows: ReadonlyMap<string, number>;
}

export interface Members {
  readonly replica: Pick<Replica, 'status' | 'survey'>;
  /** Answers a survey of this node. */
  readonly answer: (question: string) => Promise<string>;
}

/** Bounds what a lying learner can make this node hold: about 100 MiB of text. A log with ordinary paths has fewer pages. */
const MAX_PAGES = 400;
/** For all pages of one question. */
const PATIENCE_MS = 10_000;

/** The id of a node whose replica has none. */
const ALONE = 0;

/** Asks all members about their request logs, for one request of an operator. A member that fails is not asked again. */
export class Gathering {
  readonly nodes: readonly SurveyedNode[];
  /** Whether a node had more of the latest requests than it has sent. */
  hasMore = false;
  readonly #members: Members;
  readonly #self: number;

  constructor(members: Members) {
    const { id = ALONE, members: ids = [] } = members.replica.status();
    this.#members = members;
    this.#self = id;
    this.nodes = [...new Set([id, ...ids])]
      .sort((a, b) => a - b)
      .map((one) => ({ id: one, silence: null, version: 0, loss: null, overflows: new Map() }));
  }

  /** At most `MAX_SURVEYED_CLIENTS` at a time are sent. A client without requests is missing from the result. */
  async ofClients(clients: readonly string[]): Promise<Map<string, SeenClient>> {
    const seen = new Map<string, SeenClient>();
    for (let at = 0; at === 0 || at < clients.length; at += MAX_SURVEYED_CLIENTS) {
      const part = clients.slice(at, at + MAX_SURVEYED_CLIENTS);
      await this.#askAll({ type: 'clients', clients: part, from: 0 }, seen);
    }
    return seen;
  }

  /** Each node lists its own addresses. Asking for them by name would tell a learner what other nodes have seen. */
  ofUnregistered(): Promise<Map<string, SeenClient>> {
    return this.#askAll({ type: 'unregistered', from: 0 }, new Map());
  }

  latest(options: { readonly limit: number; readonly ofNobody: boolean }): Promise<Map<string, SeenClient>> {
    return this.#askAll({ type: 'latest', ...options }, new Map());
  }

  /** A node at which an address of this range found no room, at `since` or later. */
  findOverflow(range: string, since: number): SurveyedNode | undefined {
    return this.nodes.find(({ overflows }) =>
      [range, ANY_GROUP].some((group) => (overflows.get(group) ?? -1) >= since),
    );
  }

  async #askAll(question: Question, seen: Map<string, SeenClient>): Promise<Map<string, SeenClient>> {
    const answering = this.nodes.filter(({ silence }) => silence === null);
    await Promise.all(
      answering.map(async (node) => {
        node.silence = await this.#askPages(node, question, seen);
      }),
    );
    return seen;
  }

  /** Returns why the node has not answered, or null. */
  async #askPages(
    node: SurveyedNode,
    first: Question,
    seen: Map<string, SeenClient>,
  ): Promise<string | null> {
    const deadline = performance.now() + PATIENCE_MS;
    for (let question = first, pages = 0; pages < MAX_PAGES && performance.now() < deadline; pages += 1) {
      const outcome = await this.#ask(node.id, JSON.stringify(question));
      if (outcome.type === 'silent') return outcome.reason;
      const answer = readAnswer(outcome.text);
      if (answer === null) return 'its answer is malformed';
      take(answer, node, seen);
      if (answer.next === null) return null;
      if (question.type === 'latest') {
        this.hasMore = true;
        return null;
      }
      question = { ...question, from: answer.next };
    }
    return 'its answer is too long';
  }

  async #ask(node: number, question: string): Promise<SurveyOutcome> {
    const { replica, answer } = this.#members;
    if (node === this.#self) return { type: 'answered', text: await answer(question) };
    return (await replica.survey?.(node, question)) ?? { type: 'silent', reason: "it can't be asked" };
  }
}

function take(answer: SurveyAnswer, from: SurveyedNode, seen: Map<string, SeenClient>): void {
  const [now, node, { loss }] = [Date.now(), from.id, answer];
  const timeOf = (ageMs: number): number => Math.max(0, now - ageMs);
  from.version = answer.version;
  from.loss = loss && { cause: loss.cause, version: loss.version, time: timeOf(loss.ageMs) };
  from.overflows = new Map(answer.overflows.map(({ group, ageMs }) => [group, timeOf(ageMs)]));
  for (const { client, requests, forgotten } of answer.records) {
    const known = seen.get(client) ?? { requests: [], forgotten: [] };
    seen.set(client, known);
    if (forgotten !== undefined) known.forgotten.push({ ...forgotten, node, time: timeOf(forgotten.ageMs) });
    for (const request of requests) {
      const [method, path, kind, status, version, sentVersion, reason, ageMs, count, open, wasRegistered] =
        request;
      const time = timeOf(ageMs);
      const what = { method, path, kind, status, version, sentVersion, reason };
      known.requests.push({ node, client, time, count, open, wasRegistered, ...what });
    }
  }
}
