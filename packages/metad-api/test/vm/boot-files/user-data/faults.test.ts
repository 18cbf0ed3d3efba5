import { gzipSync } from 'node:zlib';
import { expect, test } from 'vitest';
import { userDataFaults } from '../../../../src/vm/boot-files/user-data/faults.ts';

// test/system/user-data compares these checks with real cloud-init.

function faultsOf(content: string | Buffer): string[] {
  return [...userDataFaults(Buffer.from(content))].filter((fault) => fault !== null);
}

const [SCRIPT, CONFIG, JINJA] = ['#!/bin/sh\ndate\n', '#cloud-config\na: 1\n', '## template: jinja\n'];
const ROLE = 'role: {{ ds.meta_data.role }}\n';
const HEAD = 'Content-Type: multipart/mixed; boundary="next"\nMIME-Version: 1.0\n\n';
const part = (type: string, content: string, headers = '') => `Content-Type: ${type}\n${headers}\n${content}`;
const mime = (...parts: string[]) => `${HEAD}${parts.map((one) => `--next\n${one}\n`).join('')}--next--\n`;
const encoded = (type: string, content: string | Buffer) =>
  part(type, Buffer.from(content).toString('base64'), 'Content-Transfer-Encoding: base64\n');
const named = (name: string, content: string) =>
  part('text/x-shellscript', content, `Content-Disposition: attachment; filename="${name}"\n`);
const TWO = mime(part('text/cloud-config', CONFIG), part('text/x-shellscript', SCRIPT));
const TALOS = 'version: v1alpha1\nmachine:\n  type: worker\n';

test.for<[string, string | Buffer, string]>([
  ['a space before #!', ` ${SCRIPT}`, 'the file does not run'],
  ['an empty line before #!', `\n${SCRIPT}`, 'the file does not run'],
  ['an interpreter without a path', '#!bash\n', 'does not run'],
  ['CR line endings', '#!/bin/sh\rdate\r', 'CR line endings'],
  ['a boothook without #!', '#cloud-boothook\ndate\n', 'does not run'],
  ['a boothook with a BOM', `#cloud-boothook\n\ufeff${SCRIPT}`, 'does not run'],
  ['YAML in the first line', '#cloud-config packages: [a]', 'needs a line break'],
  ['an archive that is a map', '#cloud-config-archive\na: 1', 'must be a list'],
  ['a wrong entry', '#cloud-config-archive\n- "a: 1"\n- " #!/bin/sh"', 'entry .number 2. that does not run'],
  ['an entry without content', '#cloud-config-archive\n- type: text/cloud-config', 'has no text'],
  [
    'a no-break space after a type',
    mime(part('text/x-shellscript\u00a0', SCRIPT)),
    'ASCII in its Content-Type',
  ],
  [
    'a BOM in base64',
    mime(encoded('application/x-gzip', gzipSync(SCRIPT)).replace('H4sI', '\ufeffH4sI')),
    'ASCII in its base64',
  ],
  ['escaped line breaks', '#cloud-config\\npackages:\\n - a\\n', 'in place of its line breaks'],
  ['a script with escaped line breaks', '#!/bin/sh\\ndate\n', 'in place of its line breaks'],
  ['YAML after #include', '#include\nhttp://a/b\npackages: [a]\n', 'not a URL'],
  ['a command that is a map', `${CONFIG}runcmd:\n- echo a: b\n`, 'in runcmd'],
  ['a missing SSH key', `${CONFIG}ssh_authorized_keys:\n- \n`, 'entry without a key'],
  ['a network', `${CONFIG}network: {version: 2}\n`, 'move these settings to network-config'],
  ['a script as a part handler', mime(part('text/part-handler', SCRIPT)), 'part 1 is a part handler without'],
  ['Talos in MIME', mime(part('text/cloud-config', TALOS)), 'Talos does not read MIME'],
  ['MIME in base64', Buffer.from(TWO).toString('base64'), 'is base64'],

  ['jinja in the second line', `#cloud-config\n${JINJA}${ROLE}`, 'not rendered by jinja'],
  ['jinja without its line', `${SCRIPT}echo {{ v1.region }}`, 'not rendered by jinja'],
  ['jinja without its space', `## template:jinja\n${CONFIG}`, 'exactly "## template: jinja"'],
  ['jinja after an empty line', `\n${JINJA}${CONFIG}`, 'exactly "## template: jinja"'],
  ['jinja with a BOM in its second line', `${JINJA}\ufeff${CONFIG}`, 'needs #cloud-config'],
  ['jinja without a header', JINJA + ROLE, 'needs #cloud-config'],
  ['jinja with an empty line before #!', `${JINJA}\n${SCRIPT}`, 'does not run'],
  ['jinja with a tab', `${JINJA}${CONFIG}${ROLE}b:\n\t- 1`, 'line 6'],
  ['an indented statement', `${JINJA}${CONFIG}  {% if a %}\nb: 1\n{% endif %}\n`, 'YAML'],
  ['a boothook with jinja', `${JINJA}#cloud-boothook\n${SCRIPT}`, '22.4 ignores'],
  ...[
    '{{ a }',
    '{{.Names}}',
    '{{ v1.region a }}',
    '{#list}',
    '{% if a %}',
    '{% endif %}',
    '{% if a %}{% endfor %}',
    '{% raw %}',
    '{{ f(a }}',
    '{{ a | b64encode }}',
    '{{ ds.meta_data.local-hostname }}',
    '{{ ds.metadata.role }}',
  ].map((tag): [string, string, string] => [tag, `${JINJA}${SCRIPT}${tag}\n`, 'invalid jinja in line 4']),

  ['MIME after an empty line', `\n${TWO}`, 'must start with the header'],
  ['MIME with a BOM', `\ufeff${TWO}`, 'byte order mark'],
  ['MIME without its version', TWO.replace('MIME-Version: 1.0\n', ''), 'is missing the header'],
  ['MIME without headers', TWO.replace(HEAD, ''), 'no first line'],
  ['no boundary', TWO.replace('; boundary="next"', ''), 'no boundary='],
  ['another boundary', TWO.replace('"next"', '"other"'), 'no line with "--"'],
  ['boundaries without dashes', TWO.replaceAll('--next', 'next'), 'does not find'],
  ['a misspelt first boundary', TWO.replace('--next', '--nxt'), 'does not find'],
  ['an empty line before headers', TWO.replace('--next\n', '--next\n\n'), 'does not find'],
  ['a part after the end', `${TWO}--next\n${named('a', SCRIPT)}`, 'after the closing boundary'],
  ['YAML among the headers', mime('Content-Type: text/cloud-config\nruncmd:\n - date'), 'read as headers'],
  ['a tab in a part', mime(named('a', SCRIPT), part('text/cloud-config', 'a:\n\t- 1')), 'part 2 .*line 2'],
  ['a part without a first line', mime('\ndate'), 'part 1 has no first line'],
  ['a script without #!', mime(named('a', 'date')), 'part 1 does not run'],
  ['an unknown type', mime(part('text/cloudconfig', CONFIG)), 'part 1 has a type'],
  ['jinja with another type', mime(part('text/cloud-config', JINJA + CONFIG + ROLE)), 'not rendered'],
  ['equal names', mime(named('a', SCRIPT), named('a', SCRIPT)), 'part 2 has the filename'],
  ['an umlaut', mime(part('text/cloud-config', '# ü')), 'outside of ASCII'],
  ['an umlaut in a mail script', `${SCRIPT}echo MIME-Version: 1.0 ü`, 'outside of ASCII'],
  ['a fault in base64', mime(encoded('text/plain', ` ${SCRIPT}`)), 'part 1 does not run'],
  ['a fault in gzip', gzipSync(mime(encoded('application/gzip', gzipSync('a: 1')))), 'part 1 has no first'],
  ['gzip that is none', mime(encoded('application/gzip', CONFIG)), 'not valid gzip'],
  ['a nested fault', mime(mime('\ndate').replaceAll('next', 'inner')), 'part 1 has no first line'],

  ['Talos with a tab', `${TALOS}\ttoken: a`, 'the file .*line 4'],
  ['Talos with a key twice', `${TALOS}---\nkind: A\nkind: B`, 'document 2 has a key twice'],
  ['Talos as cloud-config', `#cloud-config\n${TALOS}`, 'Talos ignores it'],
  ...['\n#ps1\n', '#PS1\n', '#ps1_native\n', '\ufeff#ps1\n', 'REM CMD\n', '<powershell>dir'].map(
    (start): [string, string, string] => [JSON.stringify(start), start, 'cloudbase-init ignores it'],
  ),
  ['PowerShell without a filename', mime(part('text/x-shellscript', '#ps1\n')), 'no filename'],
])('%s gets a warning', ([, content, fault]) => {
  expect(faultsOf(content)).toEqual([expect.stringMatching(fault)]);
});

test.for<[string, string | Buffer]>([
  ['CRLF, which cloud-init converts', '#!/bin/sh\r\ndate\r\n'],
  ['an empty line before #cloud-config', `\n${CONFIG}`],
  ['a script that sends mail', `${SCRIPT}cat <<END\nMIME-Version: 1.0\nContent-Type: text/plain\nEND\n`],
  ['a script that asks cloud-init', `${SCRIPT}cloud-init query -f '{{ v1.region }}'`],
  ['a boothook', `#cloud-boothook\n${SCRIPT}`],
  ['an archive', '#cloud-config-archive\n- "#!/bin/sh"\n- {type: text/cloud-config, content: "a: 1"}'],
  ['an archive with an empty entry', '#cloud-config-archive\n- "#!/bin/sh"\n-'],
  [
    'an entry whose type has a parameter',
    '#cloud-config-archive\n- {type: "text/cloud-config; charset=utf-8", content: "a: 1"}',
  ],
  ['two branches', `${JINJA}${CONFIG}{% if a %}\nb: 1\n{% else %}\nb: 2\n{% endif %}\n`],
  ['two conditions', `${JINJA}${CONFIG}{% if a %}\nb: 1\n{% endif %}\n{% if c %}\nb: 2\n{% endif %}\n`],
  [
    'literal braces',
    `${JINJA}${SCRIPT}{% raw %}{{.Names}} {#{% endraw %} {{ '}}' }} {{ {'a': 1} | tojson }}`,
  ],
  ['a computed header', `${JINJA}{% set a = 1 %}\n${CONFIG}`],
  ['MIME', TWO],
  ['MIME with CRLF', TWO.replaceAll('\n', '\r\n')],
  ['MIME without its end', TWO.replace('--next--\n', '')],
  ['MIME with a preamble', TWO.replace('--next', 'A multi-part message\n--next')],
  ['a folded header', TWO.replace('; boundary="next"', ';\n\tBoundary=next')],
  ['an umlaut in base64', mime(encoded('text/cloud-config', 'a: ü'))],
  ['a dash in a comment', mime(part('text/cloud-config', '# a — b\na: 1'))],
  [
    'the type of a part handler',
    mime(part('text/part-handler', 'def list_types(): pass'), part('text/own', 'a')),
  ],
  ['Talos from yamlencode()', '"machine":\n  "type": "worker"\n"version": "v1alpha1"\n'],
  ['Talos in gzip, with two documents', gzipSync(`---\n${TALOS}---\napiVersion: v1alpha1\nkind: A\n`)],
  ['PowerShell with jinja', '## template:jinja\n#ps1_sysnative\r\ndir'],
  ['PowerShell after another tag', '<persist>true</persist>\n<powershell>dir</powershell>'],
  ['PowerShell in tags', '<powershell>\ndir\n</powershell>'],
  ['MIME for Windows', mime(named('a.ps1', 'dir')).replace('MIME-Version: 1.0\n', '')],
])('%s gets no warning', ([, content]) => {
  expect(faultsOf(content)).toEqual([]);
});

test('the number and the depth of the checked parts are limited', () => {
  expect(faultsOf(mime(...Array(10_000).fill('\ndate')))).toHaveLength(50);
  const nested = Array.from({ length: 1000 }, (_, i) => `${HEAD}--next\n`.replaceAll('next', `b${i}.`));
  expect(faultsOf(nested.join(''))).toEqual([expect.stringContaining('not checked')]);
  expect(faultsOf(mime(encoded('application/gzip', gzipSync(Buffer.alloc(2 ** 24)))))).toEqual([]);
});

test.for([
  `${CONFIG}network: {config: disabled}\nruncmd: ["echo a: b", [echo, a]]\n`,
  '#include\r\n# a comment\r\nhttps://a/b\r\n\r\n/etc/more.yaml\r\n',
  '#!/bin/sh\nprintf "a\\n"',
  `${JINJA}${SCRIPT}echo {{ a if b is not none and c not in d else "e" "f" }} {{ 6 is divisibleby 3 }}`,
])('%j only resembles a mistake', (content) => {
  expect(faultsOf(content)).toEqual([]);
});
