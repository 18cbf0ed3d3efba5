import { createRoute } from '@hono/zod-openapi';
import type { StateView, Version } from '@metad/kv-store';
import { z } from 'zod';
import { answerOf } from '../http/answer.ts';
import { tagHeaders } from '../http/headers.ts';
import { canonicalAddress } from '../http/ip-address.ts';
import { type Checked, ok, refuse, tooLarge } from '../http/problem.ts';
import type { TreeQuestion } from '../read/tree-answers.ts';
import { nameOf, type RuleSets, renderRuleSets } from '../render/render.ts';
import type { PortApp, RequestVariables, Result } from '../routes/context.ts';
import { respond } from '../routes/respond.ts';
import { jsonBody, jsonDescribedBy, NAMES, needs, queryOf, response } from '../routes/schemas.ts';
import { compareUtf8 } from '../sort.ts';
import { inTurns, LOOK_LEAVES, StepMeter, type Steps } from '../steps.ts';
import type { ReadLimits } from '../view/leaf-reader.ts';
import type { NamedChange } from '../wait/change-window.ts';
import { contentOf, FORMAT_QUERY, type ManageParts, READ_QUERY, WRITE_QUERY } from './common.ts';
import { catchUpWithTags, findUnchanged } from './conditional-read.ts';
import { deleteRules, RULES, setRules } from './rule-commands.ts';
import { wholeTreeLimits } from './tree-reads.ts';
import { refuseConditions, WRITE_HEADERS, WRITE_RESPONSES, write } from './write.ts';

const RULE_QUERY = z.object({ hosts: NAMES.optional(), ...READ_QUERY });

const READ = createRoute({
  method: 'get',
  path: '/v1/rule',
  operationId: 'getRules',
  tags: ['rule'],
  summary: 'Read the rules of all clients, or of some',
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
  middleware: refuseConditions,
  request: { query: WRITE_QUERY, headers: WRITE_HEADERS, body: jsonBody(jsonDescribedBy(RULES)) },
  responses: WRITE_RESPONSES,
});
const DELETE = createRoute({
  ...SET,
  method: 'delete',
  operationId: 'deleteRules',
  summary: 'Remove the rules of the clients that "hosts" names',
  request: { query: queryOf(z.object({ hosts: NAMES.optional(), ...FORMAT_QUERY })), headers: WRITE_HEADERS },
});

/** `/v1/rule`: the rules that say which paths a client may read. */
export function ruleRoutes(app: PortApp, parts: ManageParts): void {
  app.openapi(READ, async (c) => respond(c, await readRules(c.var, c.req.valid('query'), parts)));
  for (const route of [{ ...SET, method: 'post', operationId: 'postRules' } as const, SET]) {
    app.openapi(route, async (c) => {
      const operation = await inTurns(setRules(c.req.valid('json'), parts.settings, new StepMeter()));
      if (operation.type === 'problem') return respond(c, operation.problem);
      const plan = { operations: [operation.value] };
      return write(c, plan, parts);
    });
  }
  app.openapi(DELETE, async (c) => {
    const { hosts } = c.req.valid('query');
    const operations = [await inTurns(deleteRules(hosts ?? [], new StepMeter()))];
    const plan = { operations, ...(hosts === undefined ? { note: NO_HOSTS } : {}) };
    return write(c, plan, parts);
  });
}

/** Like the original API, this is not an error. */
const NO_HOSTS = 'no rules were removed; name the clients: hosts=IP,IP';

async function readRules(
  { http, search, form }: RequestVariables,
  query: z.output<typeof RULE_QUERY>,
  { feed, freshness, catchUp, settings, trees }: ManageParts,
): Promise<Result> {
  const problem = await freshness.ensure(http, search, 'linearizable');
  if (problem !== null) return problem;
  const { format } = form;
  await catchUpWithTags(http, { query: search, format }, catchUp);
  const hosts = namedHosts(query.hosts);
  const limits = wholeTreeLimits(settings);
  const concerns = (change: NamedChange): boolean =>
    change.type === 'rules' && (hosts === null || change.hosts.some((host) => hosts.has(host)));
  const ask = (view: StateView, version: Version): TreeQuestion => ({
    key: `rules ${nameOf(form)} ${hosts === null ? '' : `of ${[...hosts].join(',')}`}`,
    form,
    version,
    known: findUnchanged(http, feed, { version, format, concerns }) ?? undefined,
    *read() {
      const ruleSets = yield* readStoredRules(view, hosts, limits);
      if (ruleSets.type === 'problem') return ruleSets;
      const body: Buffer[] = [];
      for (const piece of renderRuleSets(ruleSets.value, form)) {
        body.push(Buffer.from(piece));
        yield;
      }
      const answer = answerOf({ form, body, version, headers: tagHeaders(version, format) });
      return { type: 'made', answer };
    },
  });
  return trees.answer(ask, form, http);
}

/** Returns null for all clients. Names that are not IP addresses are ignored, as they have no rules. */
function namedHosts(names: readonly string[] = ['']): ReadonlySet<string> | null {
  if (names.length === 1 && names[0] === '') return null;
  return new Set(names.map((name) => canonicalAddress(name.trim())).filter((host) => host !== null));
}

type RuleSet = RuleSets[number];

/** Clients per page. Most clients have at most some tens of rules. */
const PAGE_HOSTS = 32;

/** Reads the rules of these clients, or of all for null, sorted by address. An empty list counts as one rule. */
function* readStoredRules(
  view: StateView,
  hosts: ReadonlySet<string> | null,
  limits: ReadLimits,
): Steps<Checked<RuleSets>> {
  const meter = new StepMeter();
  const taken: RuleSet[] = [];
  let count = 0;
  let bytes = 0;
  for (const [host, rules] of hosts === null ? allRuleSets(view) : ruleSetsOf(view, hosts)) {
    const characters = rules.reduce((sum, { path }) => sum + path.length, host.length);
    count += Math.max(1, rules.length);
    bytes += characters;
    if (count > limits.maxLeaves || bytes > limits.maxBytes) return refuse(tooManyRules(limits));
    taken.push([host, rules]);
    if (meter.isFullWith(LOOK_LEAVES + rules.length, characters)) yield;
  }
  return ok(taken);
}

function* allRuleSets(view: StateView): Generator<RuleSet> {
  let after: string | null = null;
  for (;;) {
    const page: readonly RuleSet[] = view.rulesPage(after, PAGE_HOSTS);
    yield* page;
    if (page.length < PAGE_HOSTS) return;
    after = page.at(-1)?.[0] ?? null;
  }
}

function* ruleSetsOf(view: StateView, hosts: ReadonlySet<string>): Generator<RuleSet> {
  for (const host of [...hosts].sort(compareUtf8)) {
    const rules = view.rules(host);
    if (rules !== undefined) yield [host, rules];
  }
}

function tooManyRules({ maxLeaves, maxBytes }: ReadLimits) {
  const most = `${maxLeaves} rules or ${maxBytes / 1024 / 1024} MiB`;
  return tooLarge(`the answer exceeds ${most}; name the clients: hosts=IP,IP`);
}
