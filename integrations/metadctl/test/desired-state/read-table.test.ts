import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, expect, test } from 'vitest';
import { type InputFlags, readDesiredState } from '../../src/apply/apply.ts';

// Tables as spreadsheets and inventory tools write them.

const folder = mkdtempSync(join(tmpdir(), 'tables-'));
afterAll(() => rmSync(folder, { recursive: true }));

/** Each host is its name, its addresses and its data in one line. */
function read(content: string | Buffer, flags?: InputFlags) {
  const file = join(folder, 't.csv');
  writeFileSync(file, content);
  const { hosts, data, warnings, merges, columnNotes, fixedNames } = readDesiredState(file, flags);
  const dataOf = (name: string) =>
    [...data.values].flatMap(([path, value]) =>
      path.startsWith(`/nodes/${name}/`) ? `${path.slice(`/nodes/${name}/`.length)}=${value}` : [],
    );
  const short = (text: string) => text.replace(`${folder}/`, '');
  return {
    hosts: [...hosts].map(([name, { addresses = [] }]) => [name, ...addresses, ...dataOf(name)].join(' ')),
    warnings: [...warnings, ...[...merges.values()].map(({ warning }) => warning)].map(short),
    columns: columnNotes.map(short),
    fixedNames: fixedNames.map(short),
  };
}

test.each<[string, string, ...string[]]>([
  ['a prefix length', 'Name,IP Address\napp,10.2.0.5/22 fd02::5/64', 'app 10.2.0.5 fd02::5'],
  [
    'a netmask, a network, a link',
    'name,ip\napp,10.2.0.5/255.255.0.0@red 10.3.0.0/31',
    'app 10.2.0.5@red 10.3.0.0',
  ],
  [
    'PowerShell',
    '#TYPE VM\r\n"VMName","IPAddresses"\r\n"app","{10.2.0.5, fd02::5}"\r\n',
    'app 10.2.0.5 fd02::5',
  ],
  ['other spellings', '# Host_Name;IP-Addr.\napp;10.2.0.5', 'app 10.2.0.5'],
  [
    'a column for each IP version',
    'Name,Primary IP,IPv4 Address,IPv6 Address\napp,fd02::5/64,10.2.0.5/24,fd02::5/64\ndb,10.2.0.6,10.2.0.6,—',
    'app fd02::5 10.2.0.5',
    'db 10.2.0.6',
  ],
  [
    'numbered columns',
    'Server,IP 1,IP 2,Gateway\napp,10.2.0.5,10.3.0.5,10.2.0.1',
    'app 10.2.0.5 10.3.0.5 gateway=10.2.0.1',
  ],
  ['the address of a building', 'Name,Address,IP\napp,Dock 4,10.2.0.5', 'app 10.2.0.5 address=Dock 4'],
  [
    'a VM and its hypervisor',
    'Host,DNS Name,VM,Primary IP Address\nkvm-a,app.lan,app,10.2.0.5',
    'app 10.2.0.5 host=kvm-a dns name=app.lan',
  ],
  [
    'guests that share a host',
    'Host,Hostname,IP\nkvm-a,app,10.2.0.5\nkvm-a,db,10.2.0.6',
    'app 10.2.0.5 host=kvm-a',
    'db 10.2.0.6 host=kvm-a',
  ],
  ['a switch named VM', 'host,vm,ip\napp,yes,10.2.0.5', 'app 10.2.0.5 vm=yes'],
  ['an instance id', 'hostname,instance,ip\napp,i-7,10.2.0.5', 'app 10.2.0.5 instance=i-7'],
  ['a host and its full name', 'host,hostname,ip\napp,app.lan,10.2.0.5', 'app 10.2.0.5 hostname=app.lan'],
  [
    'a wrapped heading',
    '"Host\r\nname",ip,"Memory\nin GiB"\r\napp,10.2.0.5,8\r\n',
    'app 10.2.0.5 memory in gib=8',
  ],
  ['a repeated header', 'name,ip\napp,10.2.0.5\nNAME,IP\ndb,10.2.0.6', 'app 10.2.0.5', 'db 10.2.0.6'],
  [
    'a second table',
    'name,ip,os,site\napp,10.2.0.5,bsd,n\n,,,\nDatabases,,,\nsite,os,ip,vm\ns,linux,10.2.0.6,db',
    'app 10.2.0.5 os=bsd site=n',
    'db 10.2.0.6 site=s os=linux',
  ],
  ['a cell with lines', 'name,note,ip\napp,"one\ntwo, three",10.2.0.5', 'app 10.2.0.5 note=one\ntwo, three'],
])('reads %s', (_, text, ...hosts) => {
  expect(read(text)).toMatchObject({ hosts, warnings: [] });
});

test('says which column it took for what', () => {
  expect(read('Inventory\nVM,OS,IPv4,IPv6\napp,bsd,10.2.0.5,').columns).toEqual([
    't.csv:2: names from "VM"; addresses from "IPv4", "IPv6"; data from "OS"',
  ]);
});

test.each<[string, string, RegExp]>([
  ['hostname,ip\n,10.2.0.1\napp,10.2.0.5', 'app 10.2.0.5', /:2: left out this row, which has no name/],
  ['name,ip\nPatch panel,\napp,10.2.0.5', 'app 10.2.0.5', /:2: left out .*"Patch panel"/],
  ['name,ip\napp,DHCP', 'app', /:2: app has no address/],
  ['name,ip,os\napp,10.2.0.5,""""', 'app 10.2.0.5 os="', /:2: .*is stored literally/],
])('warns of %j', (text, host, warning) => {
  expect(read(text)).toMatchObject({ hosts: [host], warnings: [expect.stringMatching(warning)] });
});

test('counts the rows that it does not list', () => {
  const { warnings } = read(`name,ip\napp,10.2.0.5\n${',10.2.0.1\n'.repeat(14)}`);
  expect(warnings.slice(10)).toEqual(['t.csv: … and 4 more rows that do not describe a host']);
});

const WORKBOOK = Buffer.from('PK\x03\x04\x00\xffxl/workbook.xml', 'latin1');

test.each<[string | Buffer, RegExp]>([
  [
    'Hostname,Host,IP\napp,kvm-a,10.2.0.5',
    /:1: the columns "Host", "Hostname" could each contain the host names; .*--name-column/,
  ],
  [
    'VM,Host Name,IP\napp,kvm-a,10.2.0.5',
    /:1: the columns "VM", "Host Name" could each contain the host names;/,
  ],
  ['Name,Host,IP\n,kvm-a,10.2.0.5', /defines no .*:2: left out this row/],
  [
    'Name,IP,Primary IP\napp,10.2.0.5,10.9.0.5',
    /:1: the columns "IP", "Primary IP" have different .*--address-column/,
  ],
  ['List\nRechner;Netz;Ort\napp;10.2.0.5;n', /:2: .*names of hosts among "Rechner", "Netz", "Ort"/],
  ['Name,BMC IP,OS\napp,10.2.0.5,bsd', /:1: .*there are addresses in "BMC IP"; choose with --address-column/],
  [
    'name,ip,os\na,10.2.0.5,"\nb,10.2.0.6,"\n',
    /:2: a quote opens a cell that continues into the row in line 3/,
  ],
  [
    'name,os,ip\na,",10.2.0.5\nb,",10.2.0.6\n',
    /:2: a quote opens a cell that continues into the row in line 3/,
  ],
  [
    'name,ip,size\na,10.2.0.5,"big\nb,,19"\n',
    /:2: a quote opens a cell that continues into the row in line 3/,
  ],
  ['name,ip,"a\nb"\napp,10.2.0.0/24,', /:3: "10.2.0.0\/24" is invalid. This is a subnet/],
  ['name,ip\napp,10.2.0.5/33', /:2: .*prefix length up to 32/],
  ['name,ip\napp,10.2.0.5/255.0.255.0', /:2: .*Expected a netmask/],
  ['name,ip,,name,ip\na,10.2.0.5,,b,10.2.0.6', /:1: /],
  ['name,ip\nMail server,10.2.0.5', /:2: "Mail server" is invalid.*--skip-invalid/],
  [Buffer.from('name;ip;site\napp;10.2.0.5;Malm\xf6', 'latin1'), /t.csv is not UTF-8 text.*"CSV UTF-8"/],
  [WORKBOOK, /t.csv is not UTF-8 text.*"CSV UTF-8"/],
])('refuses %j', (content, message) => {
  expect(() => read(content)).toThrow(message);
});

test('options choose the columns and the network', () => {
  const text = 'Parent,Netz A,Netz B,NIC,Owner\napp,10.2.0.5,,eth0,ops\napp,,10.3.0.5@blue,eth1,ops';
  const flags = { name_column: 'parent', address_column: ['Netz A', 'netz_b'], network: 'red' };
  expect(() => read(text, flags)).toThrow(/:3: app has a different nic .*--data-column/);
  expect(read(text, { ...flags, data_column: ['Owner'] }).hosts).toEqual([
    'app 10.2.0.5@red 10.3.0.5@blue owner=ops',
  ]);
  expect(read(text, { ...flags, data_column: ['none'] }).hosts).toEqual(['app 10.2.0.5@red 10.3.0.5@blue']);
  expect(() => read(text, { ...flags, name_column: 'VM' })).toThrow(
    'no column "VM", only "Parent", "Netz A"',
  );
});

test('an invalid row can be left out, and leaves nothing behind', () => {
  const text = 'name,ip,os\na,10.2.0.5,x\nb,10.2.0.6 10.2.0,y\nc c,10.2.0.7,z\nd,10.2.0.8,w';
  expect(read(text, { skip_invalid: true })).toMatchObject({
    hosts: ['a 10.2.0.5 os=x', 'd 10.2.0.8 os=w'],
    warnings: [expect.stringMatching(/:3: "10.2.0" .*left out/), expect.stringMatching(/:4: "c c"/)],
  });
});

const BARE = { data_column: ['none'] };

test.each<[string, RegExp]>([
  [
    'Name,IP,Tenant\napp,10.2.0.5,red\napp,10.3.0.5,blue',
    /:3: app has the tenant "blue" here, but "red" in line 2/,
  ],
  ['Name,IP,Site\napp,10.2.0.5,n\napp,10.2.0.6,\napp,10.2.0.5,s', /:4: app has the site "s" here/],
  ['VM,IP,VM UUID\napp,,42-a\napp,10.2.0.5,42-b', /:3: app has the vm uuid/],
  ['VM,IP,Host\napp,10.2.0.5,kvm-a\napp,10.2.0.6,kvm-\x9b', /:3: app has the host "kvm-\\u\{9b\}"/],
  ['Name,IP,VRF,Interface\napp,10.2.0.5,red,eth0\napp,10.3.0.5,blue,eth0', /:3: "eth0" of app has the vrf/],
  [
    'Name,IP,Assigned,Interface\napp,10.2.0.5,7,eth0\napp,10.3.0.5,9,eth0',
    /:3: "eth0" of app has the assigned/,
  ],
  ['name,ip,cluster\napp,10.2.0.5,a\n\nCluster,VM,IP\nb,app,10.2.0.6', /:5: app has the cluster/],
  ['name,ip,tenant\napp,10.2.0.999,red\napp,10.3.0.5,blue', /:3: app has the tenant/],
])('two machines with one name never become a host: %j', (text, cause) => {
  for (const flags of /tenant/i.test(text) ? [{ ignore_column: ['tenant'] }] : [{}, BARE]) {
    expect(() => read(text, flags)).toThrow(cause);
    expect(() => read(text, flags)).not.toThrow('--data-column');
    const { hosts } = read(`${text}\n\nname,address,tenant\ndb,10.9.0.1,`, { ...flags, skip_invalid: true });
    expect(hosts).toEqual(['db 10.9.0.1']);
  }
});

test('a conflict of stored data leaves out all rows of the name', () => {
  const text = 'name,ip,kunde\napp,10.2.0.5,rot\napp,10.3.0.5,blau\ndb,10.2.0.6,';
  expect(() => read(text)).toThrow('if these are two machines, give each its own name');
  expect(read(text, { skip_invalid: true }).hosts).toEqual(['db 10.2.0.6']);
});

test.each<[string, RegExp]>([
  [
    'name,ip\napp,10.2.0.5\napp,10.3.0.5',
    /:3: 2 rows starting at line 2 are merged into the host app; if they are/,
  ],
  ['name,ip,site,site\napp,10.2.0.5,n,North\napp,10.3.0.5,n,North', /merged into the host app; if/],
  ['name,ip,kunde\napp,10.2.0.5,rot\napp,10.3.0.5,blau', /although they differ in "kunde";/],
  ['name,ip,id,tenant\napp,10.2.0.5,1,red\napp,10.3.0.5,2,', /differ in "tenant", "id";/],
  ['name,ip,vrf,interface\napp,10.2.0.5,prod,eth0\napp,10.3.0.5,oob,bmc', /differ in "vrf", "interface";/],
])('rows become one host only with a warning: %j', (text, warning) => {
  expect(read(text, { ...BARE, ignore_column: text.match(/tenant/) ?? [] })).toMatchObject({
    hosts: ['app 10.2.0.5 10.3.0.5'],
    warnings: [expect.stringMatching(warning)],
  });
});

test('a copy of a row needs no warning', () => {
  expect(read('name,ip\napp,10.2.0.5\napp,10.2.0.5')).toMatchObject({
    hosts: ['app 10.2.0.5'],
    warnings: [],
  });
});

test('rows with one UUID need no warning', () => {
  const text = 'VM,IP,MAC,VM UUID\napp,10.2.0.5,02:01,42-a\napp,10.3.0.5,02:02,42-a';
  expect(read(text, BARE)).toMatchObject({ hosts: ['app 10.2.0.5 10.3.0.5'], warnings: [] });
});

test("NetBox's text for a missing name is no name", () => {
  expect(read('Name,IP\nUnnamed device,10.2.0.5\napp,10.2.0.6', { fix_names: true })).toMatchObject({
    hosts: ['app 10.2.0.6'],
    warnings: ['t.csv:2: left out this row, which has no name'],
  });
});

test('columns before the name tell machines apart', () => {
  const flags = { ...BARE, name_prefix_column: ['Tenant'] };
  const text = 'Name,IP,Tenant\napp,10.2.0.5,red\napp,10.3.0.5,blue\napp,10.4.0.5,\n';
  expect(read(text, flags)).toMatchObject({
    hosts: ['red-app 10.2.0.5', 'blue-app 10.3.0.5', 'app 10.4.0.5'],
    columns: [expect.stringContaining('names from "Tenant", "Name";')],
  });
  expect(() => read(`${text}red-app,10.5.0.5,`, flags)).toThrow(
    ':5: "red-app" and "red" with "app" in line 2 would both be named red-app',
  );
});

test('no host gets an address that several machines have', () => {
  const text = 'name,ip\na,10.2.0.5 172.18.0.1\nb,172.18.0.1/16 10.2.0.6 10.2.0.9\nc,172.18.0.1\nd?,10.2.0.9';
  expect(() => read(text)).toThrow(/:3: the address 172.18.0.1 is also in line 2; keep one/);
  expect(read(text, { skip_invalid: true })).toMatchObject({
    hosts: ['a 10.2.0.5', 'b 10.2.0.6', 'c'],
    warnings: [
      't.csv:3: the address 172.18.0.1 is also in line 2; no host gets it',
      expect.stringContaining('"d?" is invalid'),
      't.csv:5: the address 10.2.0.9 is also in line 3; no host gets it',
      't.csv:4: c has no address of its own in the table',
    ],
  });
});

test('no host gets an address that an unnamed device has too', () => {
  const text = 'Name,IP\nUnnamed device,10.2.0.5\nUnnamed device,10.2.0.5\napp,10.2.0.5 10.2.0.6';
  expect(() => read(text)).toThrow(':4: the address 10.2.0.5 is also in line 2; keep one');
  expect(read(text, { skip_invalid: true }).hosts).toEqual(['app 10.2.0.6']);
});

test('names can be fixed', () => {
  const text = 'name,ip\nMail server,10.2.0.5\n(Café) - 2/b,10.2.0.6\nok--1,10.2.0.7\nSpare 1,\n';
  expect(() => read(text)).toThrow('With --fix-names, it becomes Mail-server;');
  expect(read(text, { fix_names: true })).toMatchObject({
    hosts: ['Mail-server 10.2.0.5', 'Cafe-2-b 10.2.0.6', 'ok--1 10.2.0.7', 'Spare-1'],
    fixedNames: [
      't.csv:2: "Mail server" becomes Mail-server',
      't.csv:3: "(Café) - 2/b" becomes Cafe-2-b',
      't.csv:5: "Spare 1" becomes Spare-1',
    ],
  });
  for (const name of ['Сервер 1', '???', '(10.2.0.8)'])
    expect(() => read(`${text}${name},10.2.0.8`, { fix_names: true })).toThrow(`:6: "${name}" is invalid`);
});

test.each(['Mail/server', 'Mail-server'])('a fixed name must not collide with %s', (name) => {
  const text = `name,ip\nMail server,10.2.0.5\n${name},10.2.0.6\ndb,10.2.0.7`;
  expect(() => read(text, { fix_names: true })).toThrow(
    `:3: "${name}" and "Mail server" in line 2 would both be named Mail-server`,
  );
  expect(read(text, { fix_names: true, skip_invalid: true }).hosts).toEqual(['db 10.2.0.7']);
});

test.for([
  '00:00:00:00:00:00',
  '00-00-00-00-00-00',
  '0000.0000.0000',
  '000000000000',
  '000000000000@lan',
  '0',
])('the MAC address %s is no address', (zeros) => {
  const { warnings } = read(`Name,MAC\na,${zeros}\nb,${zeros}\nc,000000000001`, { mac_column: ['MAC'] });
  expect(warnings).toEqual([
    't.csv:2: a has no address in the table',
    't.csv:3: b has no address in the table',
  ]);
});

test.for([
  'power_pass',
  'power_parameters',
  'IPMI Password',
  'bmcPass',
  'ILOPWD',
  'root-pw2',
  'Pass (BMC)',
  'API key',
  'join_token',
])('the column %s is refused, unless it is empty or the data columns are chosen', (heading) => {
  const table = `Name,IP,Zone,${heading}\napp,10.2.0.5,a,`;
  expect(() => read(`${table}0000`)).toThrow(
    `t.csv:1: "${heading}" may hold secrets, which the guests could read as host data; name each column to store with --data-column HEADING`,
  );
  expect(read(table).warnings).toEqual([]);
  expect(read(`${table}x`, { data_column: ['Zone'] })).toMatchObject({
    hosts: ['app 10.2.0.5 zone=a'],
    warnings: [],
  });
  expect(read(`${table}x`, { data_column: [heading] }).warnings).toEqual([]);
});

test.for<[string, string, string, InputFlags]>([
  ['Tenant', 'ann', '--tenant-column "Tenant"', { tenant_column: 'Tenant' }],
  ['Network name', 'red', '--network-column "Network name"', { network_column: 'Network name' }],
  [
    'IP',
    '10.9.0.5',
    '--address-column "Address" --address-column "IP"',
    { address_column: ['Address', 'IP'] },
  ],
])(
  'the column %s is refused, unless it is empty or its purpose is given',
  ([heading, cell, advice, flags]) => {
    const table = `Name,Address,Tenant ID,${heading}\napp,10.2.0.5,,`;
    const others: InputFlags[] = [{ skip_invalid: true }, { network: 'lan' }, { data_column: ['Tenant ID'] }];
    for (const other of [{}, BARE, ...others])
      expect(() => read(table + cell, other)).toThrow(
        `t.csv:1: "${heading}" may hold host settings or plain data; for settings, add ${advice}; for data, name each column to store with --data-column HEADING`,
      );
    expect(read(table).hosts).toEqual(['app 10.2.0.5']);
    expect(read(table + cell, flags)).toMatchObject({
      hosts: [expect.not.stringContaining('=')],
      warnings: [],
    });
    for (const other of [{}, BARE])
      expect(read(table + cell, { ...other, ignore_column: [heading] })).toMatchObject({
        hosts: ['app 10.2.0.5'],
        warnings: [],
      });
    const asData = { hosts: [`app 10.2.0.5 ${heading.toLowerCase()}=${cell}`], warnings: [] };
    expect(read(table + cell, { data_column: [heading] })).toMatchObject(asData);
    expect(read(`Name,Address,data:${heading}\napp,10.2.0.5,${cell}`)).toMatchObject(asData);
  },
);

test('a column that is in use cannot be ignored', () => {
  const table = 'Name,IP,Zone\napp,10.2.0.5,a';
  for (const heading of ['Name', 'IP', 'Zone'])
    expect(() => read(table, { data_column: ['Zone'], ignore_column: [heading] })).toThrow(
      `can't ignore "${heading}"`,
    );
});

test('a tenant that is part of the names need not be stored', () => {
  const flags = { name_prefix_column: ['Tenant'], data_column: ['Role'] };
  expect(read('Name,IP,Tenant,Role\napp,10.2.0.5,ann,db', flags).hosts).toEqual(['ann-app 10.2.0.5 role=db']);
});

test('headings that only resemble those of secrets are accepted', () => {
  const headings = ['Bypass', 'PCI passthrough', 'GPU pass-through', 'SSH key', 'Secretary', 'power_type'];
  expect(read(`Name,IP,${headings}\napp,10.2.0.5${',x'.repeat(headings.length)}`).warnings).toEqual([]);
});
