import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { isLong } from '../../../../../test/runner/effort.ts';
import { finish } from '../../../src/core/steps.ts';
import { readMetaData } from '../../../src/vm/boot-files/files/meta-data.ts';
import { bootWarnings } from '../../../src/vm/boot-files/warnings.ts';
import { ManagePort } from '../../support/manage-port.ts';

// No message about a boot file quotes a value. The tests write a secret in the place of values, with the punctuation that
// passwords have, and look for it in the messages.

/** No message has one of these letters twice in a row, so a part of the secret shows too. */
const SECRET = 'QZQZQZQZ';
const PART_OF_SECRET = /[QZ]{2}/i;

/** Each `«…»` is a sound value, which a secret may replace. */
const FILES: readonly (readonly [name: string, template: string])[] = [
  [
    'user-data',
    `#cloud-config
password: «a»
users:
- {name: «ann», passwd: «a», groups: [«adm», «sudo»]}
- «default»
runcmd:
- echo «a»
- [login, "«a»", '«a»']
write_files:
- content: |
    «a»
  path: «/etc/a»
token: «a»`,
  ],
  ['user-data', '{"ignition": {"version": «"3.3.0"»},\n"passwd": {"hash": "«a»"}}'],
  ['user-data', '## template: jinja\n#cloud-config\na: «a»\nb: {{ «ds.meta_data.a» }}'],
  ['vendor-data', '#cloud-config\n«a: b»'],
  ['network_data.json', '{"links": «[]»,\n"services": ["«a»"]}'],
  [
    'meta-data',
    `instance-id: «i-1»
local-hostname: «web-1»
public-keys:
  ann: «ssh-rsa AAAA»
  bob: [«ssh-rsa AAAA»]
placement: «{region: a}»
random_seed: «aGk=»
token: «a»
app: {password: «a», list: [«a»]}`,
  ],
  ['meta-data', 'public-keys: «ssh-rsa AAAA»\nnetwork: «a»'],
  [
    'network-config',
    `version: «2»
renderer: «networkd»
ethernets:
  lan:
    match: {macaddress: «"52:54:00:00:00:0a"», name: «eth0»}
    set-name: «lan»
    addresses: [«10.0.0.5/24»]
    gateway4: «10.0.0.1»
    dhcp6: «false»
    auth: {password: «a»}
    routes: [{to: «default», via: «10.0.0.1», metric: «1», table: «254»}]
    nameservers: «{search: [a]}»
  wan: «{}»
bonds:
  bond0:
    interfaces: [lan, «wan»]
    parameters: {mode: «802.3ad», primary: «lan», up-delay: «1»}
vlans:
  lan.7: {id: «7», link: «lan»}
wifis: {air: {access-points: {home: {password: «a»}}}}`,
  ],
  [
    'network-config',
    `version: 1
config:
- type: «physical»
  name: «lan»
  mac_address: «"52:54:00:00:00:0a"»
  subnets:
  - {type: «static», address: «10.0.0.5», netmask: «255.0.0.0», dns_nameservers: «10.0.0.2»}
- {type: physical, name: «wan», mtu: «1500»}
- {type: bond, name: «bond0», bond_interfaces: [«wan»], params: {bond-mode: «4»}}
- {type: vlan, name: «lan.7», vlan_link: «lan», vlan_id: «7»}
- {type: bridge, name: «br0»}
- {type: nameserver, address: «10.0.0.2», interface: «lan»}
- {type: route, destination: «10.9.0.0/16», gateway: «10.0.0.9»}
- «{type: loopback, name: lo}»`,
  ],
];

const VALUE = /«(.*?)»/g;
/** All punctuation but the colon: a name before a colon and a space is a key. */
const PUNCTUATION = '!"#$%&\'()*+,-./;<=>?@[\\]^_`{|}~ \t\u00a0\u001b';
const SIGNS = [...PUNCTUATION, '', '!!', '!<', '"\\', '"\\x', '"\\U', '|+', '- ', '? '];

function messagesAbout(name: string, text: string): string[] {
  const bytes = Buffer.from(text);
  const read = name === 'meta-data' ? readMetaData(bytes) : null;
  if (read?.type === 'problem') return [JSON.stringify(read.problem)];
  return finish(bootWarnings((file) => (file === name ? bytes : undefined)));
}

/** These are about a whole file, or about a key that it lacks. */
const WITHOUT_LINE =
  /must (?:be YAML with|have) lines|needs #cloud-config|has no list "links"|uses DHCP|^[\w-]+: \w+: is missing|more warnings/;

function expectLinesAndNoSecret(name: string, text: string): number {
  const messages = messagesAbout(name, text);
  const isWrong = (message: string) =>
    PART_OF_SECRET.test(message) || !(/line \d+/.test(message) || WITHOUT_LINE.test(message));
  expect(messages.filter(isWrong), text).toEqual([]);
  return messages.length;
}

test.for(FILES)('each value of %s (%#) may be a secret', ([name, template]) => {
  let messages = 0;
  for (const { index } of template.matchAll(VALUE))
    for (const secret of [SECRET, `!${SECRET}`, `>${SECRET}`, `{${SECRET}}`, `a,${SECRET}`]) {
      const text = template.replace(VALUE, (_, sound, at) => (at === index ? secret : sound));
      messages += expectLinesAndNoSecret(name, text);
    }
  expect(messages).toBeGreaterThan(0);
});

test('secrets with any punctuation, in sound and in damaged files', async () => {
  const sign = fc.constantFrom(...SIGNS);
  const secrets = fc.tuple(sign, sign, sign).map(([a, b, c]) => a + SECRET + b + SECRET + c);
  const places = fc.array(fc.nat(), { minLength: 1, maxLength: 4 });
  const damage = fc.option(
    fc.tuple(fc.nat(), fc.constantFrom('', ' ', '\n', '\t', '"', '[', '{', '\n---\n')),
    { freq: 2 },
  );
  await fc.assert(
    fc.property(
      fc.constantFrom(...FILES),
      secrets,
      places,
      damage,
      ([name, template], secret, chosen, damaged) => {
        const count = [...template.matchAll(VALUE)].length;
        let position = 0;
        let text = template.replace(VALUE, (_, sound) => {
          position += 1;
          return chosen.some((one) => (one % count) + 1 === position) ? secret : sound;
        });
        if (damaged !== null) {
          // The first line tells the format.
          const start = text.indexOf('\n') + 1;
          const at = start + (damaged[0] % (text.length - start));
          text = text.slice(0, at) + damaged[1] + text.slice(at + 1);
        }
        expectLinesAndNoSecret(name, text);
      },
    ),
    { numRuns: isLong ? 10_000 : 300 },
  );
});

test.for<[string, object]>([
  ['that is not YAML', { cloudInit: { 'meta-data': `a: >${SECRET}` } }],
  ['with another instance id', { cloudInit: { 'meta-data': `instance-id: ${SECRET}` }, instanceId: 'i-1' }],
  ['with an invalid instance id', { cloudInit: { 'meta-data': `instance-id: "${SECRET}\\n"` } }],
  ['in invalid base64', { cloudInit: { 'user-data': { base64: `${SECRET}!` } } }],
  ['in a list', { cloudInit: { 'user-data': [SECRET] } }],
])('the refusal of a file %s does not quote it', async ([, body]) => {
  const response = await ManagePort.open().ask('PUT /v1/hosts/web', { addresses: [], ...body });
  expect(response.status).toBe(400);
  expect(response.text).not.toMatch(PART_OF_SECRET);
});
