import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { useCluster } from '../../harness/cluster.ts';
import { json } from '../../harness/http.ts';
import { Wiretap } from '../../harness/wiretap.ts';
import { readInvitation } from './test-learner.ts';

// All connections of an invited learner pass a wiretap, in a cluster with a token alone.

const TOKEN = 'c3'.repeat(16);
const [LEARNER, GUEST] = [11, '10.0.0.5'];
/** The extension psk_key_exchange_modes of a ClientHello with psk_dhe_ke alone (RFC 8446, section 4.2.9). */
const ONLY_EPHEMERAL = '002d00020101';

const cluster = useCluster();
const wiretap = new Wiretap();
const manage = () => cluster.client([1, 2, 3], { token: TOKEN });
const readSelf = async () =>
  json(await cluster.metadata(LEARNER, '/self/node?consistency=linearizable', GUEST));
let invitation: string;

afterAll(() => wiretap.close());

beforeAll(async () => {
  cluster.useToken(TOKEN);
  await wiretap.form(cluster, () => ['--cluster_token', TOKEN, '--manage_token', TOKEN]);
  await manage().hosts.put('web', { addresses: [GUEST], data: { password: 'before-the-join' } });
  ({ invitation } = await manage().cluster.invite());
  await cluster.addInvited(LEARNER, invitation);
  await cluster.start(LEARNER);
});

test('it hears no data, no secret and not the id of the cluster', async () => {
  await manage().data.merge('/nodes/web/key', 'after-the-join');
  expect(await readSelf()).toEqual({ password: 'before-the-join', key: 'after-the-join' });
  const { secret, roster } = readInvitation(invitation);
  const own = readFileSync(join(cluster.node(LEARNER).dataDir, 'learner-key'), 'utf8').trim();
  const { heard } = wiretap;
  expect(heard.includes('x-metad-invited')).toBe(true);
  const texts = ['before-the-join', 'after-the-join', secret, own, roster.cluster, 'signature', TOKEN];
  expect(texts.filter((text) => heard.includes(text))).toEqual([]);
});

test('the learner allows only an ephemeral key exchange, so the public pre-shared key decrypts nothing', () => {
  const hellos = wiretap.connections.flatMap(({ sent: [head, ...rest] }) =>
    head?.includes('x-metad-invited') && rest.length > 0 ? [Buffer.concat(rest).toString('hex')] : [],
  );
  expect(hellos).not.toEqual([]);
  for (const hello of hellos) expect(hello).toContain(ONLY_EPHEMERAL);
});
