import { expect, test } from 'vitest';
import { findForeignNics } from '../../../../src/vm/boot-files/network/nics.ts';
import { ManagePort } from '../../../support/manage-port.ts';

const [OWN, OTHER] = ['52:54:00:00:00:0a', '52:54:00:00:00:0b'];
const nic = (mac: string) => `{match: {macaddress: "${mac}"}, dhcp4: true}`;
const version2 = (mac: string) => `version: 2\nethernets:\n  lan: ${nic(mac)}\n`;
const links = (type: string, mac: string) =>
  JSON.stringify({ links: [null, { type, ethernet_mac_address: mac }] });

test.for<[string, string, boolean]>([
  ['network-config', version2(OTHER), true],
  ['network-config', `version: 1\nconfig: [{type: physical, name: lan, mac_address: "${OTHER}"}]`, true],
  ['network-config', `version: 2\nethernets: {a: {match: {macaddress: "${OTHER}"}}}\nbridges: {b: {}}`, true],
  ['network-config', version2(OWN.toUpperCase()), false],
  ['network-config', `${version2(OTHER)}  wan: ${nic(OWN)}`, false],
  ['network-config', `version: 2\nethernets: {eth0: {}}\nbonds: {bond0: {macaddress: "${OTHER}"}}`, false],
  ['network_data.json', links('phy', OTHER), true],
  ['network_data.json', links('phy', OWN.toUpperCase()), false],
  ['network_data.json', links('bond', OTHER), false],
  ['network_data.json', '{', false],
])('%s %j: %s', ([name, text, isForeign]) => {
  expect(findForeignNics(name, Buffer.from(text), [`${OWN}@lan`])).toHaveLength(isForeign ? 1 : 0);
  expect(findForeignNics(name, Buffer.from(text), [])).toEqual([]);
});

test('a write of only files, or of only MAC addresses, is compared with the stored host', async () => {
  const port = ManagePort.open();
  const warningOf = async (request: string, body?: object, sender = port) =>
    (await sender.must(request, body)).headers.get('x-metad-warning') ?? '';
  const files = (mac: string) => ({ cloudInit: { 'network-config': version2(mac) } });
  const FOREIGN = "none of the host's MAC addresses";
  expect(await warningOf('PUT /v1/hosts/web', { macs: [OWN], ...files(OWN) })).not.toContain(FOREIGN);
  expect(await warningOf('PATCH /v1/hosts/web', files(OTHER))).toContain(FOREIGN);
  expect(await warningOf('PATCH /v1/hosts/web', { macs: [OTHER] })).not.toContain(FOREIGN);
  expect(await warningOf(`PUT /v1/hosts/web/addresses/${OWN}`)).not.toContain(FOREIGN);
  expect(await warningOf(`DELETE /v1/hosts/web/addresses/${OTHER}`)).toContain(FOREIGN);
  expect(await warningOf('PATCH /v1/hosts/web', { macs: [OWN] })).toContain(FOREIGN);
  const mayNotRead = await port.withScopes({ rules: true });
  expect(await warningOf('PATCH /v1/hosts/web', { macs: [OWN] }, mayNotRead)).not.toContain(FOREIGN);
});
