import { gzipSync } from 'node:zlib';
import * as fc from 'fast-check';

// Good user-data, and small changes of it. Each part has a line with an effect that shows whether cloud-init has used it.

/** Gets each text before it is encoded or packed. */
type Edit = (text: string) => string;

export interface Sample {
  readonly bytes: Buffer;
  /** The texts that were changed, for the message of a failure. */
  readonly changed: readonly string[];
  /** One for each part, as in `effect_a=web`. */
  readonly effects: readonly string[];
}

const JINJA = '## template: jinja\n';
const ROLE = '{{ ds.meta_data.role }}';
const script = (id: string, value = 'web') =>
  `#!/bin/sh\necho effect_${id}=${value} >> /run/effects\n# A note\n`;
const config = (id: string, value = 'web') =>
  `#cloud-config\npackages_${id}:\n  - nginx\n  - [curl, "8.0"]\neffect_${id}: ${value}\n`;
const indented = (text: string) => text.replace(/^(?=.)/gm, '    ');
const base64 = (bytes: Buffer | string) => `${Buffer.from(bytes).toString('base64')}\n`;

function part(type: string, content: string, ...headers: readonly string[]): string {
  return [`Content-Type: ${type}`, ...headers, '', content].join('\n');
}

function multipart(boundary: string, ...parts: readonly string[]): string {
  const body = `${parts.map((one) => `--${boundary}\n${one}\n`).join('')}--${boundary}--\n`;
  return part(`multipart/mixed; boundary="${boundary}"`, body, 'MIME-Version: 1.0');
}

const BASE64 = 'Content-Transfer-Encoding: base64';
const named = (name: string) => `Content-Disposition: attachment; filename="${name}"`;

/** The letters of the effects, and the file. */
const GOOD: readonly (readonly [ids: string, make: (edit: Edit) => string | Buffer])[] = [
  ['a', (edit) => edit(script('a'))],
  ['a', (edit) => edit(config('a'))],
  ['a', (edit) => gzipSync(edit(script('a')))],
  ['a', (edit) => edit(`#cloud-boothook\n${script('a')}`)],
  ['a', (edit) => edit(JINJA + script('a', ROLE))],
  [
    'a',
    (edit) =>
      edit(
        `${JINJA}${config('a', ROLE)}{% if true %}\nfqdn: "{{ ds.meta_data.role | upper }}.example.com"\n{% endif %}\n`,
      ),
  ],
  [
    'a',
    (edit) =>
      edit(
        `${JINJA}${script('a', ROLE)}{% for n in [1, 2] %}\n{# A note #}\n{% raw %}# {{.}}{% endraw %}\n{% endfor %}\n`,
      ),
  ],
  [
    'ab',
    (edit) =>
      edit(
        `#cloud-config-archive\n- type: text/cloud-config\n  content: |\n${indented(config('a'))}- |\n${indented(script('b'))}`,
      ),
  ],
  [
    'abc',
    (edit) =>
      edit(
        multipart(
          '==NEXT==',
          part('text/cloud-config; charset="us-ascii"', config('a'), 'MIME-Version: 1.0', named('base.yaml')),
          part('text/x-shellscript', script('b'), named('b.sh')),
          part('text/jinja2', JINJA + config('c', ROLE)),
        ),
      ),
  ],
  [
    'abc',
    (edit) =>
      edit(
        multipart(
          '//',
          part('text/cloud-config', base64(edit(`${config('a')}motd: Grüße\n`)), BASE64),
          part('application/x-gzip', base64(gzipSync(edit(script('b')))), BASE64),
          part('text/x-shellscript-per-boot', script('c'), 'Content-Transfer-Encoding: 7bit'),
        ),
      ),
  ],
  [
    'abc',
    (edit) =>
      gzipSync(
        edit(
          multipart(
            'outer',
            multipart('inner', part('text/plain', config('a')), `\n${script('b')}`),
            part('text/cloud-boothook', script('c'), 'Content-Transfer-Encoding: quoted-printable'),
          ),
        ),
      ),
  ],
];

/** A change of these lines would give another script or value, which is no mistake of the format. */
const CONTENT = /effect_|^[A-Za-z\d+/=]{40,}$/;
/** Only the guest knows its interpreters, and can evaluate the expressions of jinja. */
const CODE = /(?<=#!).+|(?<=\{\{|\{% for|\{% if) .*? (?=[%}]\})/g;
const SIGNS = [...' \t#-:"{}%;', '\ufeff', '\u00a0', 'ü', '€'];
const LINES = ['', ' ', '# A note', '---', JINJA.trim(), '# MIME-Version: 1.0'];

/** Each returns the lines that replace one. */
const CHANGES: readonly ((line: string, at: number, choice: number) => string[])[] = [
  () => [],
  (line) => [line, line],
  (line, _, choice) => [LINES[choice % LINES.length] ?? '', line],
  (line) => ['', line],
  (line, _, choice) => [`${SIGNS[choice % SIGNS.length]}${line}`],
  (line, at, choice) => [`${line.slice(0, at)}${SIGNS[choice % SIGNS.length]}${line.slice(at)}`],
  (line, at) => [line.slice(0, at) + line.slice(at + 1)],
  (line) => [line.replace(/^--|^ +/, '')],
  (line) => [line.replace(/^ +| /, '\t')],
  (line) => [/#!|\{/.test(line) ? line : line.toUpperCase()],
  (line) => [`${line} `],
];

/** Two more changes: the first two lines swap places, and all lines end in CRLF. */
const [SWAP, CRLF] = [CHANGES.length, CHANGES.length + 1];

interface Choice {
  readonly text: number;
  readonly line: number;
  readonly change: number;
  readonly at: number;
  readonly sign: number;
}

function change(text: string, choice: Choice): string {
  if (choice.change === CRLF) return text.replace(/\r?\n/g, '\r\n');
  if (choice.change === SWAP) return text.replace(/^(.*\n)(.*\n)/, '$2$1');
  const lines = text.split('\n');
  const open = [...lines.keys()].filter((i) => !CONTENT.test(lines[i] ?? ''));
  // The first lines decide most.
  const index = open[choice.line % (choice.line % 5 === 0 ? 2 : open.length)] ?? 0;
  const line = lines[index] ?? '';
  const masked = line.replace(CODE, (code) => '\0'.repeat(code.length));
  const places = [...Array(line.length + 1).keys()].filter(
    (at) => masked[at] !== '\0' && masked[at - 1] !== '\0',
  );
  const changed = CHANGES[choice.change]?.(line, places[choice.at % places.length] ?? 0, choice.sign) ?? [];
  return lines.toSpliced(index, 1, ...changed).join('\n');
}

function sampleOf([ids, make]: (typeof GOOD)[number], choice?: Choice): Sample {
  const texts: string[] = [];
  make((text) => texts[texts.push(text) - 1] ?? '');
  const changed: string[] = [];
  let count = 0;
  const bytes = make((text) => {
    count += 1;
    if (choice === undefined || choice.text % texts.length !== count - 1) return text;
    changed.push(change(text, choice));
    return changed[0] ?? '';
  });
  return { bytes: Buffer.from(bytes), changed, effects: [...ids].map((id) => `effect_${id}=web`) };
}

export const GOOD_SAMPLES = GOOD.map((good) => sampleOf(good));

export async function changedSamples(seed: number, count: number): Promise<Sample[]> {
  const any = fc.noBias(fc.nat(9999));
  const choice = fc.record({ text: any, line: any, change: fc.noBias(fc.nat(CRLF)), at: any, sign: any });
  const drawn = await fc.sample(fc.tuple(fc.noBias(fc.constantFrom(...GOOD)), choice), {
    seed,
    numRuns: count,
  });
  return drawn.map(([good, chosen]) => sampleOf(good, chosen));
}
