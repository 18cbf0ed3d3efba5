import { z } from 'zod';
import { canonicalAddress } from '../http/ip-address.ts';
import { tooLarge } from '../http/problem.ts';
import { record } from '../render/document.ts';
import { FEW_VALUES } from '../routes/json-shape.ts';
import { type Route, route } from '../routes/route.ts';
import { MODE, type PolicyChange, settingsFor } from '../sessions/policy.ts';
import {
  ADDRESS,
  documentAnswer,
  documentContent,
  type ManageParts,
  READ_QUERY,
  WRITE_QUERY,
} from './common.ts';
import { refuseConditions, WRITE_ANSWERS, WRITE_HEADERS, write } from './write.ts';

/** Each node keeps the modes of all clients in memory. */
const MAX_CLIENTS = 10_000;

const SESSIONS = z.object({
  default: MODE,
  clients: z.record(z.string(), MODE),
  withoutToken: z
    .array(z.object({ client: z.string(), requests: z.int(), lastSeen: z.iso.datetime() }))
    .describe('Clients that this node has seen without a valid token, the latest first'),
});
const CHANGE = z.strictObject({
  default: MODE.optional().describe('The mode of all clients that are not in "clients"'),
  clients: z
    .record(ADDRESS, MODE.nullable(), {
      error: ({ code }) => (code === 'invalid_key' ? 'expected an IP address' : undefined),
    })
    .default({})
    .describe('Modes by client. null removes one. Other clients keep theirs'),
  newKey: z.boolean().default(false).describe('Whether to make all present tokens invalid'),
});

/** `/v1/sessions`: which clients of the metadata port need a session token. */
export function sessionRoutes(parts: ManageParts): Route[] {
  const { freshness, sessions, feed } = parts;
  const common = { path: '/v1/sessions', tag: 'sessions', scope: 'admin' } as const;
  return [
    route({
      ...common,
      method: 'GET',
      summary: 'Show which clients need a session token, and which ones this node has seen without one',
      query: z.object(READ_QUERY),
      answers: { 200: { description: 'The modes and the clients', content: documentContent(SESSIONS) } },
      async handle({ http, search, form }) {
        const problem = await freshness.ensure(http, search, 'linearizable');
        if (problem !== null) return problem;
        const { standard, clients } = sessions.policy;
        const withoutToken = sessions.clientsWithoutToken
          .list()
          .map((seen) => record({ ...seen, lastSeen: new Date(seen.lastSeen).toISOString() }));
        return documentAnswer(record({ default: standard, clients, withoutToken }), form, {
          version: feed.version,
        });
      },
    }),
    route({
      ...common,
      method: 'PUT',
      summary: 'Change which clients need a session token',
      query: WRITE_QUERY,
      // Without an idempotency key: the same change can be sent again.
      headers: WRITE_HEADERS.pick({ 'x-metad-author': true }),
      body: CHANGE,
      maxBodyValues: MAX_CLIENTS + FEW_VALUES,
      answers: WRITE_ANSWERS,
      async handle(request) {
        // This node may not know the present key yet. A second one would make all tokens invalid.
        const problem =
          refuseConditions(request.http) ?? (await freshness.ensure(request.http, null, 'linearizable'));
        if (problem !== null) return problem;
        const { key, clients } = sessions.policy;
        const change = changeOf(request.body, { hasKey: key !== null });
        const names = new Set([...clients.keys(), ...change.clients.map(([client]) => client)]);
        if (names.size > MAX_CLIENTS) {
          return tooLarge(`at most ${MAX_CLIENTS} clients can have a mode of their own; change "default"`);
        }
        const operation = { type: 'setSettings', settings: settingsFor(change) } as const;
        return write({ operations: [operation], preconditions: [] }, request, parts);
      },
    }),
  ];
}

function changeOf(
  { default: standard, clients, newKey }: z.output<typeof CHANGE>,
  { hasKey }: { readonly hasKey: boolean },
): PolicyChange {
  return {
    standard,
    clients: Object.entries(clients).map(([name, mode]) => [canonicalAddress(name.trim()) ?? name, mode]),
    hasNewKey: newKey || !hasKey,
  };
}
