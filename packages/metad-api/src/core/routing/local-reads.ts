import type { Problem } from '../http/problem.ts';
import { refusesStale, STALE } from '../http/stale.ts';
import type { PortContext } from './context.ts';

// On a stale node, the manage port and the cluster port mark or refuse each read with `consistency=local`.

/** The first check of a route that has the parameter `consistency`. */
export function admitLocalRead(c: PortContext): Problem | null {
  c.set('isLocalRead', c.get('search')?.get('consistency') === 'local');
  return findStaleRefusal(c);
}

export function isStaleRead(c: PortContext): boolean {
  return c.get('isLocalRead') === true && c.get('port').isStale?.() === true;
}

export function findStaleRefusal(c: PortContext): Problem | null {
  return isStaleRead(c) && refusesStale(c.get('http')) ? STALE : null;
}
