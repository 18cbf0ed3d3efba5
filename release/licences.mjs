import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { VERSION } from './workspace.mjs';

// A component is a work of others that a release contains: `{ name, version, purl, licence, text }`. `licence` is an SPDX
// expression, and `text` is the licence itself. The optional `parts` lists the libraries that are compiled into the component.

const PACKAGE_DIR = /^.*\/node_modules\/(?:@[^/]+\/)?[^/]+(?=\/)/;

/** The npm packages that contain these files. */
export function componentsOf(files) {
  const dirs = new Set(files.flatMap((file) => PACKAGE_DIR.exec(file)?.[0] ?? []));
  return [...dirs]
    .map(npmComponent)
    .sort((a, b) => a.name.localeCompare(b.name, 'en') || a.version.localeCompare(b.version, 'en'));
}

/** Throws if the package has no licence. */
export function npmComponent(dir) {
  const { name, version, license } = JSON.parse(readFileSync(join(dir, 'package.json'), 'utf8'));
  const file = readdirSync(dir).find((entry) => /^licen[cs]e/i.test(entry));
  const text = file && readFileSync(join(dir, file), 'utf8');
  if (license === undefined || text === undefined) throw new Error(`${dir} has no licence`);
  const purl = `pkg:npm/${name.replace('@', '%40')}@${version}`;
  return { name, version, purl, licence: license, text };
}

/** Node.js from its npm package in `dir`. Its licence includes those of the libraries that it contains. */
export function nodeComponent(dir) {
  const component = npmComponent(dir);
  // `dir` may be for another architecture, so the running Node.js reports the libraries.
  const { node, modules: _abi, napi: _api, ...libraries } = process.versions;
  if (node !== component.version)
    throw new Error(
      `run this command with Node.js ${component.version}, which it packages, instead of ${node}`,
    );
  const parts = Object.entries(libraries).flatMap(([name, version]) =>
    version ? { type: 'library', name, version, purl: `pkg:generic/${name}@${version}` } : [],
  );
  return { ...component, name: 'node', purl: `pkg:generic/node@${node}`, parts };
}

/** Writes the licences of the components to `dir`, and their list in the format CycloneDX. */
export function writeLicences(dir, components, program = 'metad') {
  const notices = components.map(
    ({ name, version, licence, text }) => `${name} ${version} (${licence})\n\n${text.trim()}\n`,
  );
  writeFileSync(join(dir, 'THIRD-PARTY-NOTICES.txt'), notices.join(`${'-'.repeat(80)}\n`));
  const sbom = {
    bomFormat: 'CycloneDX',
    specVersion: '1.6',
    version: 1,
    metadata: { component: { type: 'application', name: program, version: VERSION } },
    components: components.map(({ name, version, purl, licence, parts }) => ({
      type: 'library',
      name,
      version,
      purl,
      licenses: [{ expression: licence }],
      components: parts,
    })),
  };
  writeFileSync(join(dir, 'sbom.cdx.json'), `${JSON.stringify(sbom, null, 2)}\n`);
}
