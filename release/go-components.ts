import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { MODULE, pathOf, toolchain } from './go.ts';
import { run } from './workspace.mjs';

/** A work of others that a Go program contains. */
export interface Component {
  readonly name: string;
  readonly version: string;
  readonly purl: string;
  /** An SPDX expression. */
  readonly licence: string;
  readonly text: string;
}

/** A Go module does not name its licence. Each of these is known by a phrase of its text. */
const LICENCES: Readonly<Record<string, RegExp>> = {
  'Apache-2.0': /Apache License,? Version 2\.0/,
  'BSD-2-Clause': /Redistribution and use in source and binary forms(?!.*Neither the name)/,
  'BSD-3-Clause': /Redistribution and use in source and binary forms.*Neither the name/,
  MIT: /Permission is hereby granted, free of charge/,
  'MPL-2.0': /Mozilla Public License,? version 2\.0/i,
};

const LICENCE_FILE = /^(licen[cs]e|copying|notice|patents)/i;
const MODULE_LINE = '{{with .Module}}{{if not .Main}}{{.Path}}\t{{.Version}}\t{{.Dir}}{{end}}{{end}}';

/** Go's runtime and library, and the modules that a build with `env` links into the program. Throws if a licence is unknown. */
export function goComponents(program: string, env: NodeJS.ProcessEnv): Component[] {
  const listed: string = run(pathOf('go'), ['list', '-deps', '-f', MODULE_LINE, program], {
    cwd: MODULE,
    env,
  });
  const modules = [...new Set(listed.match(/.+/g))].sort().map((line) => {
    const [name = '', version = '', dir = ''] = line.split('\t');
    return { name, version, purl: `pkg:golang/${name}@${version}`, ...licenceIn(dir) };
  });
  const { root, version } = toolchain();
  return [{ name: 'go', version, purl: `pkg:golang/stdlib@${version}`, ...licenceIn(root) }, ...modules];
}

function licenceIn(dir: string): Pick<Component, 'licence' | 'text'> {
  const files = readdirSync(dir).filter((name) => LICENCE_FILE.test(name));
  const text = files.map((name) => readFileSync(join(dir, name), 'utf8').trim()).join('\n\n');
  const words = text.replaceAll(/\s+/g, ' ');
  const names = Object.entries(LICENCES).flatMap(([name, phrase]) => (phrase.test(words) ? [name] : []));
  if (names.length === 0) throw new Error(`${dir} has no licence that ${import.meta.filename} knows`);
  return { licence: names.join(' AND '), text };
}
