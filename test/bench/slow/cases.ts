import { etcdVersion } from '../etcd.mjs';
import { etcd, metad, type Product } from '../failover/products.ts';

/** The cases whose names contain the text of `--only`. */
export function selected<Case>(cases: Readonly<Record<string, Case>>, only = ''): [string, Case][] {
  const found = Object.entries(cases).filter(([name]) => name.includes(only));
  if (found.length === 0)
    throw new Error(`--only ${only} matches none of these cases: ${Object.keys(cases).join(', ')}`);
  return found;
}

/** metad, and etcd if it is on the PATH. */
export function products(): [string, Product][] {
  return Object.entries({ metad, ...(etcdVersion() !== null && { etcd }) });
}
