import type { Setting } from '@metad/kv-store';
import { INVITATION_USES_SETTING, type SettingsReader } from '@metad/kv-store/internal';
import { type Membership, nodeId } from '@metad/raft-core';
import { describe, expect, test } from 'vitest';
import { issueAuthority, issueNode } from '../../../../../integrations/metadctl/src/certificates/issue.ts';
import type { Credentials } from '../../../../../integrations/metadctl/src/certificates/sign.ts';
import { dueExpiries, readExpiries } from '../../../src/api/routes/expiries.ts';
import type { PortTls, TlsConfig } from '../../../src/config/tls.ts';
import { invitationIdOf, KeyPair, newSecret } from '../../../src/invitations/key-pair.ts';
import { type StoredInvitation, settingOfInvitation } from '../../../src/invited-learners/invitations.ts';
import { gatewayKeyLifetimes } from '../../../src/vm/gateways/key-lifetimes.ts';

const DAY_MS = 86_400_000;
const START = Date.now();
const OFF: PortTls = { mode: 'off', certificate: null };
const NO_TLS: TlsConfig = { ports: { metadata: OFF, manage: OFF, cluster: OFF }, ca: null };

interface Things {
  readonly tls?: TlsConfig;
  readonly settings?: readonly Setting[];
  /** The invitations that have a learner among the members. */
  readonly joined?: readonly string[];
}

/** The kinds and names that are due on a day. */
function dueOn(day: number, { tls = NO_TLS, settings = [], joined = [] }: Things): string[] {
  const stored: SettingsReader = {
    setting: (name) => new Map(settings).get(name),
    settings: (prefix) => settings.filter(([name]) => name.startsWith(prefix)),
  };
  const nodes = new Map(joined.map((invitation, at) => [nodeId(at + 1), { addr: '', invitation }]));
  const membership: Membership = { configs: [], nodes };
  const now = START + day * DAY_MS;
  return dueExpiries(
    readExpiries({ tls, stored, otherCredentials: gatewayKeyLifetimes, membership, now }),
    now,
  ).map(({ kind, name }) => `${kind} ${name}`);
}

function timeOf(day: number | null): number | null {
  return day === null ? null : START + day * DAY_MS;
}

describe('an invitation', () => {
  function invite(from: number, until: number | null, more: Partial<StoredInvitation> = {}) {
    const key = new KeyPair(newSecret()).publicKey;
    const times = { createdAt: START + from * DAY_MS, expiresAt: timeOf(until) };
    const terms = { uses: null, removeAfterMs: null, reports: false, tokens: false, isRevoked: false };
    const id = invitationIdOf(key);
    const setting = settingOfInvitation({ key, author: '', ...times, ...terms, ...more });
    return { id, setting, due: [`invitation ${id}`] };
  }

  test('for a group is due in its last quarter, and stays so while it has members', () => {
    const { id, setting, due } = invite(0, 90);
    const things = { settings: [setting], joined: [id] };
    expect([67, 68, 91, 900].map((day) => dueOn(day, things))).toEqual([[], due, due, due]);
    expect([119, 121].map((day) => dueOn(day, { settings: [setting] }))).toEqual([due, []]);
  });

  test('is never due if it is for one learner, revoked, used up or endless', () => {
    const used = invite(0, 90, { uses: 2 });
    const all = [invite(0, 90, { uses: 1 }), invite(0, 90, { isRevoked: true }), used, invite(-1, null)];
    const settings: Setting[] = [
      ...all.map(({ setting }) => setting),
      [`${INVITATION_USES_SETTING}${used.id}`, '2'],
    ];
    expect(dueOn(89, { settings, joined: all.map(({ id }) => id) })).toEqual([]);
  });

  test("is replaced by a later one only without members, because that may be another group's", () => {
    const old = invite(0, 90);
    const settings = [old.setting, invite(80, 900).setting];
    expect(dueOn(89, { settings })).toEqual([]);
    expect([89, 121].map((day) => dueOn(day, { settings, joined: [old.id] }))).toEqual([old.due, []]);
    expect(dueOn(89, { settings: [old.setting, invite(80, 900, { uses: 1 }).setting] })).toEqual(old.due);
  });

  test('for one batch of learners is soon forgotten', () => {
    const { id, setting, due } = invite(0, 0.5, { uses: 5 });
    expect([0.1, 0.6, 1.1].map((day) => dueOn(day, { settings: [setting], joined: [id] }))).toEqual([
      [],
      due,
      [],
    ]);
  });
});

describe('a credential', () => {
  const token = (name: string, from: number, until: number | null): Setting => [
    `credential/token/${name}${from}`,
    JSON.stringify({ name, scopes: {}, createdAt: timeOf(from), expiresAt: timeOf(until) }),
  ];

  test('is due from 30 days before its expiry until 30 days after it', () => {
    const settings = [token('ci', 0, 365)];
    const due = ['credential ci'];
    expect([334, 336, 394, 396].map((day) => dueOn(day, { settings }))).toEqual([[], due, due, []]);
  });

  test('is not due once its name has a later token, or if it is for a day', () => {
    const settings = [token('ci', 0, 90), token('ci', 80, 170), token('ops', 0, 90), token('ops', 1, null)];
    expect(dueOn(89.9, { settings: [...settings, token('anna', 89, 90)] })).toEqual([]);
  });

  test('of a gateway stays due after its expiry, until the gateway has a later key', () => {
    const key = (from: number, until: number): Setting => [
      `gateway/key/${from}`,
      JSON.stringify({ name: 'hv1', networks: ['lan'], createdAt: timeOf(from), expiresAt: timeOf(until) }),
    ];
    const due = ['credential gateway hv1'];
    expect([334, 336, 500].map((day) => dueOn(day, { settings: [key(0, 365)] }))).toEqual([[], due, due]);
    expect(dueOn(500, { settings: [key(0, 365), key(360, 725)] })).toEqual([]);
  });

  test('is listed only among the first 20', () => {
    const settings = Array.from({ length: 50 }, (_, at) => token(`ci-${at}`, 0, 90));
    expect(dueOn(89, { settings })).toHaveLength(20);
  });
});

describe('a certificate', () => {
  const pem = (...chain: Credentials[]) => chain.map(({ certificate }) => certificate.toString()).join('');
  const issue = (authority: Credentials, days: number) =>
    issueNode(authority, { id: nodeId(1), addresses: [], days });
  const port = (setting: string, cert: string, mode: PortTls['mode'] = 'only'): PortTls => ({
    mode,
    certificate: { setting, cert, key: '', expiresAt: 0 },
  });

  test('is due on each port that shows it, until it is replaced', async () => {
    const authority = await issueAuthority({ name: 'ca', days: 3650 });
    const [year, day] = [pem(await issue(authority, 365)), pem(await issue(authority, 1))];
    const ports = { cluster: port('tls_cert', year), manage: port('tls_cert', year) };
    const tls = { ports: { ...ports, metadata: port('tls_metadata_cert', day) }, ca: pem(authority) };
    const [short, long] = ['certificate tls_metadata_cert', 'certificate tls_cert'];
    expect([0.7, 0.8, 334, 336, 900].map((at) => dueOn(at, { tls }))).toEqual([
      [],
      [short],
      [short],
      [short, long],
      [short, long],
    ]);
    const unused = { ...tls, ports: { ...ports, metadata: port('tls_metadata_cert', day, 'off') } };
    expect(dueOn(2, { tls: unused })).toEqual([]);
  });

  test('has authorities, which are due a year before', async () => {
    const [own, foreign, clients, old] = await Promise.all([
      issueAuthority({ name: 'own', days: 3650 }),
      issueAuthority({ name: 'foreign', days: 800 }),
      issueAuthority({ name: 'clients', days: 400 }),
      issueAuthority({ name: 'own', days: 100 }),
    ]);
    const cluster = port('tls_cert', pem(await issue(own, 3650)));
    const manage = port('tls_manage_cert', pem(await issue(foreign, 800), foreign));
    const tls = { ports: { metadata: OFF, manage, cluster }, ca: pem(old, own, clients) };
    expect([99, 311, 431, 711].map((day) => dueOn(day, { tls }))).toEqual([
      [],
      ['authority "CN=clients"'],
      [],
      ['authority "CN=foreign"'],
    ]);
    expect(dueOn(3284, { tls })).not.toContain('authority "CN=own"');
    expect(dueOn(3286, { tls })).toContain('authority "CN=own"');
  });

  test('that ends together with its authority leaves the warning to that', async () => {
    const authority = await issueAuthority({ name: 'ca', days: 3650 });
    const cluster = port('tls_cert', pem(await issue(authority, 3650)));
    const tls = { ports: { ...NO_TLS.ports, cluster }, ca: pem(authority) };
    for (const day of [3640, 3660]) expect(dueOn(day, { tls })).toEqual(['authority "CN=ca"']);
  });
});
