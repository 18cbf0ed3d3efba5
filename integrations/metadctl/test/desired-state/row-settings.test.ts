import { mkdirSync, mkdtempSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, expect, test } from 'vitest';
import { type InputFlags, readDesiredState } from '../../src/apply/apply.ts';

const root = mkdtempSync(join(tmpdir(), 'rows-'));
afterAll(() => rmSync(root, { recursive: true }));
const folder = join(root, 'tables');
mkdirSync(join(folder, 'boot'), { recursive: true });
writeFileSync(join(root, 'tables-secret'), 'secret');
symlinkSync(join(root, 'tables-secret'), join(folder, 'link'));
writeFileSync(join(folder, 'boot', 'web.yaml'), '#!/bin/web');
writeFileSync(join(folder, 'boot', 'meta-data'), '');
for (const [name, text] of Object.entries({ id: 'instance-id: i-1', named: 'local-hostname: web' })) {
  mkdirSync(join(folder, name));
  writeFileSync(join(folder, name, 'meta-data'), text);
}

const FLAGS = {
  mac_column: ['MAC'],
  tenant_column: 'Tenant',
  network_column: 'Network',
  cloud_init_column: 'Boot',
};
const HEADER = 'Name,IP,MAC,Tenant,Network,Boot\n';
const MAC = '52:54:00:00:00:13';

function read(content: string, flags: InputFlags = FLAGS) {
  writeFileSync(join(folder, 't.csv'), content);
  const { hosts, data, warnings, columnNotes } = readDesiredState(join(folder, 't.csv'), flags);
  return { hosts: Object.fromEntries(hosts), data: [...data.values.keys()], warnings, columnNotes };
}

test('the chosen columns are settings and no data, and an empty cell sets nothing', () => {
  const rows = String.raw`a,10.0.0.5,5254.0000.0013,Ann,Red,boot\web.yaml
b,10.0.0.5,n/a,—,-,boot
c,,${MAC}@green,,blue,`;
  const { hosts, ...others } = read(HEADER + rows, { ...FLAGS, network: 'lan' });
  expect(hosts).toEqual({
    a: {
      network: 'red',
      addresses: ['10.0.0.5@red'],
      macs: [`${MAC}@red`],
      settings: { tenant: 'Ann' },
      cloudInit: new Map([['user-data', Buffer.from('#!/bin/web')]]),
      keepsOtherFiles: true,
    },
    b: {
      network: 'lan',
      addresses: ['10.0.0.5@lan'],
      cloudInit: new Map([['meta-data', Buffer.alloc(0)]]),
      keepsOtherFiles: false,
    },
    c: { network: 'blue', macs: [`${MAC}@green`] },
  });
  expect(others).toEqual({
    data: [],
    warnings: [],
    columnNotes: [expect.stringContaining('MAC addresses from "MAC"; tenants from "Tenant"; networks from')],
  });
});

test('without the flags, tenants and networks are refused, and the others stay data with a hint', () => {
  const table = `Name,IP,MAC Address,Tenant,Network,User data\na,10.0.0.5,${MAC},ann,red,web.yaml`;
  expect(() => read(table, {})).toThrow('add --tenant-column "Tenant" --network-column "Network";');
  const { hosts, data, warnings } = read(table, { tenant_column: 'Tenant', network_column: 'Network' });
  expect([hosts.a?.addresses, hosts.a?.macs, data.length]).toEqual([['10.0.0.5@red'], undefined, 2]);
  expect(warnings.map((one) => one.split('add ')[1])).toEqual([
    '--mac-column "MAC Address"',
    '--cloud-init-column "User data"',
  ]);
  expect(read(table, { data_column: ['Tenant', 'Network'] }).warnings).toEqual([]);
});

test.for<[string, InputFlags]>([
  [`My VMs\n\nVM;MAC\na;${MAC}\nVM;MAC\n`, { mac_column: ['mac'] }],
  [`Name,Address\na,${MAC}`, { mac_column: ['address'] }],
  [`Name,IP,MAC\na,10.0.0.5,${MAC}`, { mac_column: ['mac'], address_column: ['none'] }],
  [`name,address\na,${MAC}`, {}],
])('a MAC address needs no IP address: %j', ([table, flags]) => {
  expect(read(table, flags).hosts).toEqual({ a: { macs: [MAC] } });
});

test('a MAC address of zeros is an empty cell', () => {
  expect(read(`${HEADER}a,10.0.0.5,00:00:00:00:00:00,,,`).hosts).toEqual({ a: { addresses: ['10.0.0.5'] } });
});

test('--fix-names makes the names of networks valid, and says so', () => {
  writeFileSync(join(folder, 't.csv'), `${HEADER}a,,${MAC},,VM Network,\nb,10.0.0.5,,,vm network,`);
  const { hosts, fixedNames } = readDesiredState(join(folder, 't.csv'), { ...FLAGS, fix_names: true });
  expect([...hosts.values()]).toMatchObject([
    { macs: [`${MAC}@vm-network`] },
    { addresses: ['10.0.0.5@vm-network'] },
  ]);
  expect(fixedNames).toEqual([
    expect.stringContaining('t.csv:2: "vm network" becomes the network vm-network'),
  ]);
});

test('a table without addresses gives boot files, but no addresses may be overlooked', () => {
  const flags = { cloud_init_column: 'Boot' };
  expect(read('My VMs\nName;Boot\na;boot/web.yaml', flags)).toMatchObject({
    hosts: { a: { cloudInit: new Map([['user-data', Buffer.from('#!/bin/web')]]) } },
    warnings: [],
  });
  expect(read('Name,Zone\na,b', { address_column: ['none'] }).data).toEqual(['/nodes/a/zone']);
  expect(() => read('Name,Mgmt,Boot\na,10.0.0.5,boot', flags)).toThrow('there are addresses in "Mgmt"');
  expect(() => read(`Name,MAC,Boot\na,${MAC},boot`, flags)).toThrow('or --mac-column "MAC"');
});

test('guests that would share a host name get a warning', () => {
  expect(read(`${HEADER}a,10.0.0.5,,,,named\nb,10.0.0.6,,,,named`).warnings).toEqual([
    expect.stringContaining('gives the guests a and b the same hostname'),
  ]);
});

test('tenants that differ only in their spelling get a warning', () => {
  expect(read(`${HEADER}a,10.0.0.5,,ann,,\nb,10.0.0.6,,Ann.,,\nc,10.0.0.7,,bob,,`).warnings).toEqual([
    expect.stringContaining('t.csv:3: "Ann." and "ann" are treated as two tenants'),
  ]);
});

test('rows of one name in two networks are one machine only if they have one tenant', () => {
  const table = `${HEADER}a,10.0.0.5,,ann,red,\na,10.0.0.6,,ann,blue,`;
  expect(read(table).hosts).toMatchObject({ a: { addresses: ['10.0.0.5@red', '10.0.0.6@blue'] } });
  expect(() => read(table, { network_column: 'Network', data_column: ['Tenant'] })).toThrow(
    'look like two machines',
  );
});

test.for<[string, string, InputFlags?]>([
  ['a,,10.0.0.5,,,', '"10.0.0.5" is invalid. Expected a MAC address'],
  ['a,,5.254E+11,,,', 'Expected a MAC address'],
  [`a,${MAC},,,,`, 'choose its column with --mac-column'],
  ['a,10.0.0.5,,,VM Network,', '"vm network" is invalid. With --fix-names, this network becomes vm-network'],
  ['a,10.0.0.5,,,сеть,', 'A network name has', { ...FLAGS, fix_names: true }],
  [
    'a,10.0.0.5,,,dv 1,\nb,10.0.0.6,,,dv|1,',
    'the same network name, dv-1, as "dv 1" in',
    { ...FLAGS, fix_names: true },
  ],
  ['a,10.0.0.5,,,,id\nb,10.0.0.6,,,,id/meta-data', 'gives b the same instance-id as a'],
  [`a,10.0.0.5,,${'t'.repeat(256)},,`, 'A tenant name has up to 255'],
  ['a,10.0.0.5,,〃,,', 'instead of a ditto mark'],
  ['a,10.0.0.5,,,,missing.yaml', 'There is no file or folder'],
  ['a,10.0.0.5,,,,#cloud-config', 'not its content'],
  ['a,10.0.0.5,,,,../tables-secret', 'inside the folder that contains the table'],
  ['a,10.0.0.5,,,,link', 'inside the folder that contains the table'],
  [`a,,${MAC},,,\nb,,${MAC.replaceAll(':', '-')},,,`, `the address ${MAC} is also in line 2`],
  ['a,10.0.0.5,,,,boot\na,10.0.0.6,,,,boot/web.yaml', 'two machines'],
  ['a,10.0.0.5,,,red,\nb,10.0.0.5,,,blue,', 'add --network-column "Network"', { ignore_column: ['Network'] }],
])('%j is refused', ([rows, message, flags]) => {
  expect(() => read(HEADER + rows, flags)).toThrow(message);
});
