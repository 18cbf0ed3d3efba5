import { mkdirSync, mkdtempSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { INVITATION_USES_SETTING, REJOIN_SETTING } from '@metad/kv-store/internal';
import { type NodeRecord, nodeId } from '@metad/raft-core';
import { afterAll, describe, expect, test } from 'vitest';
import { loadConfig } from '../../src/config/load-config.ts';
import { describeNode } from '../../src/daemon/describe-node.ts';
import { formatInvitation, parseInvitation } from '../../src/invitations/invitation-text.ts';
import { invitationIdOf, KeyPair, learnerIdOf, newSecret } from '../../src/invitations/key-pair.ts';
import { followVoterLists, signVoterList, type VoterList } from '../../src/invitations/voter-list.ts';
import {
  decideJoin,
  MAX_INVITED_LEARNERS,
  type StoredInvitation,
  settingOfInvitation,
} from '../../src/invited-learners/invitations.ts';
import { firstVoterList, SavedVoterList, withLearnerId } from '../../src/invited-learners/learner-files.ts';

const root = mkdtempSync(join(tmpdir(), 'metad-invitations-'));
afterAll(() => rmSync(root, { recursive: true }));

const newKey = () => new KeyPair(newSecret());
const [ONE, TWO, THREE] = [newKey(), newKey(), newKey()];
const voterListOf = (serial: number, ...keys: KeyPair[]): VoterList => ({
  cluster: 'ours',
  serial,
  voters: keys.map(({ publicKey: key }, at) => ({ id: nodeId(at + 1), addr: `voter-${at + 1}:21001`, key })),
});
const INVITATION = { secret: newSecret(), roster: voterListOf(2, ONE) };
const TEXT = formatInvitation(INVITATION);

describe('the text of an invitation', () => {
  test('survives line breaks, spaces and a byte order mark', () => {
    expect(parseInvitation(`\ufeff  ${TEXT.replace(/.{60}/g, '$&\r\n')}\n`)).toEqual(INVITATION);
  });

  test('is found in each output of member invite', () => {
    const outputs = [
      `${TEXT}\n\nThis is the invitation 0123456789ab.\n`,
      JSON.stringify({ invitation: TEXT, uses: 1 }),
    ];
    for (const output of outputs) expect(parseInvitation(output)).toEqual(INVITATION);
  });

  test.for([
    [`${TEXT}\n${TEXT}`, 'incomplete or mistyped'],
    ['', 'contains no invitation'],
    ['metad_a-token-of-a-credential', 'contains no invitation'],
    [TEXT.slice(0, -1), 'incomplete or mistyped'],
    [`${TEXT.slice(0, 40)}${TEXT.slice(41)}`, 'incomplete or mistyped'],
    [TEXT + TEXT, 'incomplete or mistyped'],
  ])('is refused with a reason, case %#', ([text = '', reason]) => {
    expect(parseInvitation(text)).toContain(reason);
  });
});

describe('a learner follows voter lists', () => {
  const first = voterListOf(1, ONE);
  const [both, second, third] = [voterListOf(2, ONE, TWO), voterListOf(3, TWO), voterListOf(4, THREE)];
  const chain = [signVoterList(both, ONE), signVoterList(second, TWO), signVoterList(third, TWO)];

  test('through the replacement of every voter', () => {
    expect(followVoterLists(first, chain)).toEqual(third);
  });

  test('but not across a gap, back, or from a voter that it knows as removed', () => {
    expect(followVoterLists(first, chain.slice(1))).toEqual(first);
    expect(followVoterLists(second, [signVoterList(both, TWO)])).toEqual(second);
    expect(followVoterLists(second, [signVoterList(voterListOf(9, ONE), ONE)])).toEqual(second);
  });

  test('and not to another cluster, or to a changed voter list', () => {
    const signed = signVoterList(both, ONE);
    const changes = [
      { serial: 9 },
      { voters: third.voters },
      { voters: both.voters.map((one) => ({ ...one, addr: 'a:1' })) },
    ];
    for (const change of changes) expect(followVoterLists(first, [{ ...signed, ...change }])).toEqual(first);
    expect(followVoterLists(first, [signVoterList({ ...both, cluster: 'theirs' }, ONE)])).toEqual(first);
  });
});

describe('a join request', () => {
  const NOW = 1000;
  const key = newSecret();
  const invitationKey = newSecret();
  const [learner, id] = [learnerIdOf(key), invitationIdOf(invitationKey)];
  const record = { addr: 'name', instance: key, invitation: id };

  interface Case extends Partial<StoredInvitation> {
    readonly used?: number;
    /** The key in the rejoin record. */
    readonly rejoinRecord?: string;
    readonly shows?: string;
    readonly level?: number;
    readonly members?: readonly (readonly [number, NodeRecord])[];
  }

  function decide({
    used = 0,
    rejoinRecord,
    shows = invitationKey,
    level = 4,
    members = [],
    ...terms
  }: Case): string {
    const invitation = {
      key: invitationKey,
      author: '',
      createdAt: 0,
      expiresAt: NOW + 1,
      uses: 2,
      removeAfterMs: null,
    };
    const settings = new Map([
      settingOfInvitation({ ...invitation, reports: false, tokens: false, isRevoked: false, ...terms }),
      [`${INVITATION_USES_SETTING}${id}`, String(used)],
    ]);
    if (rejoinRecord)
      settings.set(`${REJOIN_SETTING}${learner}`, JSON.stringify({ key: rejoinRecord, invitation: id }));
    const stored = { setting: (name: string) => settings.get(name), settings: () => [] };
    const membership = { configs: [], nodes: new Map(members.map(([node, one]) => [nodeId(node), one])) };
    const proof = { key, invitationKey: shows, label: 'name', level };
    const decision = decideJoin(proof, { stored, membership, now: NOW, level: 4 });
    return decision.type === 'refused' ? decision.reason : decision.type;
  }

  const others = (count: number) => Array.from({ length: count }, (_, at) => [at + 1, record] as const);

  test.for<[string, Case]>([
    ['joins', { used: 1 }],
    ['is used up', { used: 2 }],
    ['joins', { used: 9, uses: null, expiresAt: null }],
    ['has expired', { expiresAt: NOW }],
    ['was revoked', { isRevoked: true }],
    ['does not know the invitation', { shows: newSecret() }],
    ['was removed from its cluster', { shows: '' }],
    ['joins', { shows: '', rejoinRecord: key, used: 2 }],
    ['was removed from its cluster', { shows: '', rejoinRecord: newSecret() }],
    ['absent for too long, and its invitation has expired', { shows: '', rejoinRecord: key, expiresAt: NOW }],
    [
      'absent for too long, and its invitation was revoked',
      { shows: '', rejoinRecord: key, isRevoked: true },
    ],
    ['member', { shows: '', isRevoked: true, members: [[learner, record]] }],
    ['another member has the id', { members: [[learner, { ...record, instance: newSecret() }]] }],
    ['another member has the id', { members: [[learner, { addr: 'a:1', instance: key }]] }],
    ['too old', { level: 3, members: [[learner, record]] }],
    ['joins', { members: others(MAX_INVITED_LEARNERS - 1) }],
    ['limit of 100 invited learners', { members: others(MAX_INVITED_LEARNERS) }],
  ])('case %#: %s', ([expected, given]) => {
    const found = decide(given);
    expect(expected.includes(' ') ? found.includes(expected) && expected : found).toBe(expected);
  });
});

describe('the start of a learner', () => {
  const file = join(root, 'invitation');
  writeFileSync(file, `${TEXT}\n`, { mode: 0o600 });
  const newDirectory = () => join(mkdtempSync(join(root, 'node-')), 'data');
  const load = (dataDir: string, ...flags: string[]) => loadConfig(['--data_dir', dataDir, ...flags], {});
  const errorOf = (outcome: ReturnType<typeof load>) => (outcome.type === 'exit' ? outcome.output : '');

  function configOf(dataDir: string, ...flags: string[]) {
    const outcome = load(dataDir, ...flags);
    if (outcome.type === 'exit') throw new Error(outcome.output);
    return outcome.config;
  }

  test('needs no token for a manage port that others reach, and a check changes nothing', () => {
    const dataDir = newDirectory();
    const config = configOf(dataDir, '--invitation_file', file, '--listen_manage', ':9611');
    expect(describeNode(config, [])).toContain(
      'joins the cluster ours as an invited learner; it connects to the voters at voter-1:21001',
    );
    expect(statSync(dataDir, { throwIfNoEntry: false })).toBeUndefined();
  });

  test('keeps its id, and never founds a cluster in its directory', () => {
    const dataDir = newDirectory();
    const { id } = withLearnerId(configOf(dataDir, '--invitation_file', file));
    expect(String(id)).toMatch(/^\d{9}$/);
    expect(statSync(join(dataDir, 'learner-key')).mode & 0o777).toBe(0o600);
    for (const flags of [[], ['--invitation_file', join(root, 'gone')]])
      expect(withLearnerId(configOf(dataDir, ...flags))).toMatchObject({
        id,
        start: { type: 'invited', invitation: null },
      });
    expect(errorOf(load(dataDir, '--standby'))).toContain(
      `${dataDir} is the data directory of an invited learner`,
    );
  });

  test.for([
    ['--id', '4'],
    ['--cluster_token', 'secret'],
    ['--manage_token', 'secret'],
    ['--initial_cluster', '1=a:1'],
  ])('refuses %s', (flags) => {
    expect(errorOf(load(newDirectory(), '--invitation_file', file, ...flags))).toContain(
      `(${flags[0]}): this setting is not allowed, because invitation_file (--invitation_file) makes this node an invited learner`,
    );
  });

  test('refuses a file without an invitation, the data of another node, and leaving without an invitation', () => {
    const dataDir = newDirectory();
    expect(errorOf(load(dataDir, '--invitation_file', join(root, 'gone')))).toContain('cannot read the file');
    expect(errorOf(load(dataDir, '--invitation_file', '/dev/zero'))).toContain(
      'a file of at most 65536 bytes',
    );
    expect(errorOf(load(dataDir, '--leave_on_stop'))).toContain('only an invited learner can leave');
    mkdirSync(dataDir);
    writeFileSync(join(dataDir, 'log.db'), '');
    expect(errorOf(load(dataDir, '--invitation_file', file))).toContain('has the data of another node');
  });

  test('takes the later voter list, and one of another cluster only if it has joined none', () => {
    const dataDir = mkdtempSync(join(root, 'node-'));
    expect(() => firstVoterList(dataDir, null, null)).toThrow('has no saved list of voters');
    const saved = new SavedVoterList(dataDir, INVITATION.roster, () => undefined);
    for (const serial of [4, 3]) saved.follow(voterListOf(serial, TWO));
    saved.save();
    const given = (list: VoterList) => ({ ...INVITATION, roster: list });
    expect(firstVoterList(dataDir, INVITATION, 'ours')).toEqual(voterListOf(4, TWO));
    expect(firstVoterList(dataDir, given(voterListOf(5, THREE)), 'ours')).toEqual(voterListOf(5, THREE));
    const foreign = { ...voterListOf(1, ONE), cluster: 'theirs' };
    expect(firstVoterList(dataDir, given(foreign), null)).toEqual(foreign);
    expect(() => firstVoterList(dataDir, given(foreign), 'ours')).toThrow('is for a different cluster');
  });
});
