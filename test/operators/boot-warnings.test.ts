import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { InProcessSite, warningsIn } from './site.ts';

// The console shows the `warnings` of a preview and of a host. The provider shows the header of its batch.

const [MAC, OTHER] = ['52:54:00:00:00:1a', '52:54:00:00:00:1b'];
const NETWORK = `version: 2\nethernets: {lan: {match: {macaddress: "${MAC}"}, dhcp4: true}}\n`;
const FILES = {
  'user-data': 'Content-Type: multipart/mixed; boundary=b\nMIME-Version: 1.0\n\n--b\n\n #!/bin/sh\n--b--\n',
  'meta-data': 'dsmode: disabled\n',
  'network-config': NETWORK,
};
const FOREIGN = expect.stringMatching(/network-config: the file has none of the host's MAC addresses/);

async function openSite(): Promise<InProcessSite> {
  const site = await InProcessSite.open();
  site.addGateway('lan');
  return site;
}

/** A folder for `apply`, with the host `web`. */
function folderWith(site: InProcessSite, mac: string, files: Readonly<Record<string, string>>): string {
  const folder = site.folderWith('hosts.yaml', `web: {macs: ["${mac}@lan"]}`);
  mkdirSync(join(folder, 'cloud-init/web'), { recursive: true });
  for (const [name, text] of Object.entries(files)) writeFileSync(join(folder, 'cloud-init/web', name), text);
  return folder;
}

test('the API, its preview, metadctl and apply give the same warnings', async () => {
  const site = await openSite();
  const batch = { do: [{ put: '/v1/hosts/web', value: { macs: [`${OTHER}@lan`], cloudInit: FILES } }] };
  const send = (path: string) =>
    site.node.manage('POST', path, batch, { headers: { accept: 'application/json' } });
  const { warnings } = JSON.parse(await (await send('/v1/batch-preview')).text());
  expect(warnings).toEqual([
    expect.stringMatching(/^user-data: part 1 does not run/),
    expect.stringMatching(/^meta-data: line 1: dsmode/),
    FOREIGN,
  ]);
  expect(JSON.parse((await send('/v1/batch')).headers.get('x-metad-warning') ?? '')).toEqual(warnings);
  expect(await site.manage('/v1/hosts/web')).toMatchObject({
    warnings: warnings.slice(0, -1),
    macWarnings: [FOREIGN],
  });
  const shown = await site.must('host show web');
  for (const warning of warnings) expect(shown).toContain(warning);

  const folder = folderWith(site, OTHER, FILES);
  const added = await (await openSite()).must(
    `host add web ${OTHER}@lan --cloud-init ${folder}/cloud-init/web`,
  );
  expect(warningsIn(added)).toEqual(warnings);
  const applied = await (await openSite()).must(`apply ${folder} --yes`);
  expect(warningsIn(applied)).toEqual(warnings.map((text: string) => `${folder}/cloud-init/web/${text}`));
});

test('a new MAC address gets a warning if the stored network-config has the old one', async () => {
  const site = await openSite();
  const apply = (mac: string, flag: string) =>
    site.must(`apply ${folderWith(site, mac, { 'network-config': NETWORK })} ${flag}`);
  expect(warningsIn(await apply(MAC, '--yes'))).toEqual([]);
  expect(warningsIn(await apply(OTHER, '--dry-run'))).toEqual([FOREIGN]);
  expect(warningsIn(await site.must(`host edit web --address ${OTHER}@lan`))).toEqual([FOREIGN]);
  expect(await site.manage('/v1/hosts/web')).toMatchObject({ macWarnings: [FOREIGN] });
});
