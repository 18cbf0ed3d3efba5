// Finds the routes, commands and methods that the suite does not measure.

import { readFileSync } from 'node:fs';
import { parse } from 'yaml';

/** Why an operation has no input. */
const REASONS: readonly (readonly [RegExp, string])[] = [
  [/^metadctl (cert|context|completion)|\.close$/, 'they use no data of a cluster'],
  [/OPTIONS/, 'its response is a constant'],
  [/found$|bootstrap$/, 'they run only on empty nodes'],
  [/^metadctl (init|setup|cluster)/, 'they install and restart services as root, or over SSH'],
  [/enroll|reattach|check ca/, 'they need a gateway that is connected'],
  [/\/join$/, 'only a node sends it; the suite "learners" measures it'],
];

const read = (file: string): string =>
  readFileSync(new URL(`../../../docs/${file}`, import.meta.url), 'utf8');

/** Groups the operations without an instance in `names` by the reason. */
export function unmeasured(names: readonly string[]): Map<string, string[]> {
  return Map.groupBy(
    allOperations().filter((one) => !names.some((name) => isInstance(name, one))),
    (one) => REASONS.find(([pattern]) => pattern.test(one))?.[1] ?? 'they have no input yet',
  );
}

/** Tests generate these files from the routers, the command table and the client's source. */
function allOperations(): string[] {
  const routes = ['metadata', 'manage', 'cluster'].flatMap((port) =>
    Object.entries<object>(
      parse(read(`openapi/${port}.yaml`), { merge: true, maxAliasCount: -1 }).paths,
    ).flatMap(([path, item]) =>
      Object.keys(item).flatMap((method) =>
        method === 'parameters' ? [] : `${port} ${method.toUpperCase()} ${path}`,
      ),
    ),
  );
  const commands = [...read('metadctl.md').matchAll(/^### `([a-z -]*[a-z])/gm)].map(
    ([, name]) => `metadctl ${name}`,
  );
  const [reference = ''] = read('client-reference.md').split('\n## Options');
  const methods = reference
    .split('\n### ')
    .slice(1)
    .flatMap((section) => {
      const [owners = '', ...lines] = section.split('\n');
      const names = lines.flatMap((line) => line.split('`: ')[0]?.match(/(?<=`)\w+(?=\()/g) ?? []);
      return owners.split(', ').flatMap((owner) => names.map((name) => `${owner}.${name}`));
    });
  return [...routes, ...commands, ...methods];
}

function isInstance(name: string, operation: string): boolean {
  const pattern = operation
    .replaceAll('.', '\\.')
    .replace('{path}', '[^?]+')
    .replace(/\{\w+\}/g, '[^/?]+');
  return new RegExp(`^${pattern}($|[? ])`).test(name);
}
