import { createRoute } from '@hono/zod-openapi';
import type { Version } from '@metad/kv-store';
import { coveringNetworkOf, DEFAULT_NETWORK, ROOT, type StateView } from '@metad/kv-store/internal';
import { z } from 'zod';
import type { RuleSets as ClientRuleSets } from '../../../client/documents.ts';
import { taggedAnswer } from '../../http/answer.ts';
import { badRequest, type Checked, ok, type Problem, refuse, tooLarge } from '../../http/problem.ts';
import type { ScheduledRead } from '../../read/read-scheduler.ts';
import { buildBody } from '../../render/body-builder.ts';
import { formKeyOf, type RuleSets, renderRuleSets } from '../../render/render.ts';
import { addRoute } from '../../routing/add-route.ts';
import type { WideSchemaOf } from '../../routing/client-types.ts';
import type { PortApp, PortContext, Result } from '../../routing/context.ts';
import { respond } from '../../routing/respond.ts';
import { jsonBody, jsonDescribedBy, NAMES, needs, queryOf, response } from '../../routing/schemas.ts';
import { inTurns } from '../../scheduler.ts';
import { compareUtf8 } from '../../sort.ts';
import { QUERY_COST, StepMeter, type Steps } from '../../steps.ts';
import type { ReadLimits } from '../../view/leaf-reader.ts';
import type { NamedChange } from '../../wait/change-window.ts';
import { contentOf, FORMAT_QUERY, type ManageParts, READ_QUERY } from '../base/common.ts';
import type { WritePlan } from '../base/write-plan.ts';
import { clientIn, type NamedNetwork, NETWORK_QUERY, readNetwork } from '../commands/named-network.ts';
import { deleteRules, RULES, type RuleCommand, setRules } from '../commands/rule-commands.ts';
import { catchUpWithTags, findUnchanged } from '../read/conditional-read.ts';
import { wholeTreeLimits } from '../read/tree-reads.ts';
import { CONDITIONAL_HEADERS, conditionsAt } from '../write/conditions.ts';
import { WRITE_RESPONSES, write } from '../write/write.ts';

/**
 * A conditional write has one condition for each client. The limit equals the maximum number of conditions in a batch.
 */
const MAX_CONDITIONAL_CLIENTS = 1000;

/** The handler refuses a request without this parameter, to give a better message than the schema would. */
const HOSTS_TO_DELETE = NAMES.optional().meta({ param: { style: 'form', explode: false, required: true } });
const NO_HOSTS = 'specify the clients whose rules you want to remove, as in DELETE /v1/rule?hosts=IP,IP';

/** The specification of the original Metad writes this parameter for all methods of the route. */
const HOSTS_TO_SET = NAMES.optional().describe('If given, the body may contain only these clients');

const RULE_QUERY = z.object({ hosts: NAMES.optional(), ...NETWORK_QUERY, ...READ_QUERY });
const CHANGE_QUERY = z.object({ ...NETWORK_QUERY, ...FORMAT_QUERY });

type Headers = z.output<typeof CONDITIONAL_HEADERS>;

// Requests and responses share this schema, and a request may send null for an empty list.
RULES satisfies WideSchemaOf<Record<string, ClientRuleSets[string] | null>>;

const READ = createRoute({
  method: 'get',
  path: '/v1/rule',
  operationId: 'getRules',
  tags: ['rule'],
  summary: 'Read the rules of all IP addresses in a network, or of some clients',
  ...needs(['read', 'rules']),
  request: { query: queryOf(RULE_QUERY) },
  responses: {
    200: response('Lists of rules by client', contentOf(RULES)),
    304: response('Unchanged since the version in If-None-Match'),
  },
});
const SET = createRoute({
  ...READ,
  method: 'put',
  operationId: 'setRules',
  summary: 'Replace the list of rules of each client in the body',
  ...needs(['rules']),
  request: {
    query: queryOf(z.object({ hosts: HOSTS_TO_SET, ...CHANGE_QUERY.shape })),
    headers: CONDITIONAL_HEADERS,
    body: jsonBody(jsonDescribedBy(RULES)),
  },
  responses: WRITE_RESPONSES,
});
const DELETE = createRoute({
  ...SET,
  method: 'delete',
  operationId: 'deleteRules',
  summary: 'Remove the rules of the clients that are listed in the parameter "hosts"',
  request: {
    query: queryOf(z.object({ hosts: HOSTS_TO_DELETE, ...CHANGE_QUERY.shape })),
    headers: CONDITIONAL_HEADERS,
  },
});

/** `/v1/rule`: the rules that say which paths a client may read. */
export function ruleRoutes(app: PortApp, parts: ManageParts): void {
  addRoute(app, READ, async (c) => respond(c, await readRules(c, c.req.valid('query'), parts)));
  for (const route of [{ ...SET, method: 'post', operationId: 'postRules' } as const, SET]) {
    addRoute(app, route, async (c) => {
      const { hosts } = c.req.valid('query');
      const network = readNetwork(c, hosts);
      if (network.type === 'problem') return respond(c, network.problem);
      const operation = await inTurns(
        setRules(c.req.valid('json'), parts.settings, new StepMeter(), network.value),
      );
      if (operation.type === 'problem') return respond(c, operation.problem);
      // Unlike in a read, an empty parameter lists no client, because it may come from an empty variable.
      const listed = hosts === undefined ? null : (namedClients(network.value, hosts) ?? new Set<string>());
      const unlisted = findUnlistedClient(operation.value, listed);
      if (unlisted !== null) return respond(c, unlisted);
      const plan = planOf(operation.value, c.req.valid('header'));
      return plan.type === 'ok' ? write(c, plan.value, parts) : respond(c, plan.problem);
    });
  }
  addRoute(app, DELETE, async (c) => {
    const { hosts } = c.req.valid('query');
    if (hosts === undefined) return respond(c, badRequest(NO_HOSTS));
    const network = readNetwork(c, hosts);
    if (network.type === 'problem') return respond(c, network.problem);
    const operation = await inTurns(deleteRules(hosts, new StepMeter(), network.value));
    const plan = operation.type === 'ok' ? planOf(operation.value, c.req.valid('header')) : operation;
    return plan.type === 'ok' ? write(c, plan.value, parts) : respond(c, plan.problem);
  });
}

/** Returns a problem if the body has a client that the parameter `hosts` does not list. */
function findUnlistedClient(operation: RuleCommand, listed: ReadonlySet<string> | null): Problem | null {
  const unlisted = listed === null ? undefined : clientsOf(operation).find((client) => !listed.has(client));
  if (unlisted === undefined) return null;
  return badRequest(
    `the body has rules for ${unlisted}, which the parameter "hosts" does not list; add the client to the parameter, or omit the parameter`,
  );
}

function clientsOf(operation: RuleCommand): readonly string[] {
  return operation.type === 'setRules' ? operation.rules.map(([client]) => client) : operation.hosts;
}

/** Adds the conditions in the headers to an operation. They must hold for each client that the write lists. */
function planOf(operation: RuleCommand, headers: Headers): Checked<WritePlan> {
  const operations = [operation];
  const conditions = conditionsAt(headers, { tree: 'rules', path: ROOT });
  if (conditions.type === 'problem') return conditions;
  if (conditions.value.length === 0) return ok({ operations });
  const clients = clientsOf(operation);
  if (clients.length === 0 || clients.length > MAX_CONDITIONAL_CLIENTS) {
    const expected = `1 to ${MAX_CONDITIONAL_CLIENTS} clients, not ${clients.length}`;
    return refuse(badRequest(`a write with If-Match or If-None-Match must specify ${expected}`));
  }
  const preconditions = clients.flatMap((client) =>
    conditions.value.map((one) => ({ ...one, path: `/${client}` })),
  );
  return ok({ operations, preconditions });
}

async function readRules(
  c: PortContext,
  query: z.output<typeof RULE_QUERY>,
  parts: ManageParts,
): Promise<Result> {
  const { feed, freshness, settings, scheduler } = parts;
  const { http, search, form } = c.var;
  const askedNetwork = readNetwork(c, query.hosts);
  if (askedNetwork.type === 'problem') return askedNetwork.problem;
  const problem = await freshness.ensure(http, search, 'linearizable');
  if (problem !== null) return problem;
  const { format } = form;
  const lag = await catchUpWithTags(http, { query: search, format }, parts);
  if (lag !== null) return lag;
  const clients = namedClients(askedNetwork.value, query.hosts);
  const network = askedNetwork.value ?? DEFAULT_NETWORK;
  const takes = (client: string): boolean => clients?.has(client) ?? coveringNetworkOf(client) === network;
  const limits = wholeTreeLimits(settings);
  const concerns = (change: NamedChange): boolean => change.type === 'rules' && change.hosts.some(takes);
  const ask = (view: StateView, version: Version): ScheduledRead => ({
    key: `rules ${formKeyOf(form)} ${clients === null ? `in ${network}` : `of ${[...clients].join(',')}`}`,
    form,
    version,
    known: findUnchanged(http, feed, { version, format, concerns }) ?? undefined,
    *read() {
      const stored = clients === null ? allRuleSets(view) : ruleSetsOf(view, clients);
      const ruleSets = yield* takeRules(stored, takes, limits);
      if (ruleSets.type === 'problem') return ruleSets;
      const body = yield* buildBody(renderRuleSets(ruleSets.value, form));
      return { type: 'made', answer: taggedAnswer(body.finish(), form, version) };
    },
  });
  return scheduler.run(ask, form, http);
}

/**
 * Returns the clients that the parameter `hosts` lists; null means all. Names that are not IP addresses are ignored, as
 * they have no rules.
 */
function namedClients(network: NamedNetwork, names: readonly string[] = ['']): ReadonlySet<string> | null {
  if (names.length === 1 && names[0] === '') return null;
  return new Set(names.map((name) => clientIn(network, name.trim())).filter((client) => client !== null));
}

type RuleSet = RuleSets[number];

/** Clients per page. Most clients have at most a few dozen rules. */
const PAGE_CLIENTS = 32;

/** Collects the rules of the selected clients. An empty list counts as one rule. */
function* takeRules(
  stored: Iterable<RuleSet>,
  takes: (client: string) => boolean,
  limits: ReadLimits,
): Steps<Checked<RuleSets>> {
  const meter = new StepMeter();
  const taken: RuleSet[] = [];
  let count = 0;
  let bytes = 0;
  for (const [client, rules] of stored) {
    const characters = rules.reduce((sum, { path }) => sum + path.length, client.length);
    if (meter.shouldYieldAfter(QUERY_COST + rules.length, characters)) yield;
    if (!takes(client)) continue;
    count += Math.max(1, rules.length);
    bytes += characters;
    if (count > limits.maxLeaves || bytes > limits.maxBytes) return refuse(tooManyRules(limits));
    taken.push([client, rules]);
  }
  return ok(taken);
}

function* allRuleSets(view: StateView): Generator<RuleSet> {
  let after: string | null = null;
  for (;;) {
    const page: readonly RuleSet[] = view.rulesPage(after, PAGE_CLIENTS);
    yield* page;
    if (page.length < PAGE_CLIENTS) return;
    after = page.at(-1)?.[0] ?? null;
  }
}

function* ruleSetsOf(view: StateView, clients: ReadonlySet<string>): Generator<RuleSet> {
  for (const client of [...clients].sort(compareUtf8)) {
    const rules = view.rules(client);
    if (rules !== undefined) yield [client, rules];
  }
}

function tooManyRules({ maxLeaves, maxBytes }: ReadLimits) {
  const most = `${maxLeaves} rules or ${maxBytes / 1024 / 1024} MiB`;
  return tooLarge(`the response exceeds ${most}; specify the clients with the query parameter hosts=IP,IP`);
}
