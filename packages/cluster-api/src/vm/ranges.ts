import { findRange } from '@metad/metad-api/internal/vm';
import type { ReadRanges } from '../node/calls/releases.ts';

export const readRanges: ReadRanges = (view) => {
  const registry = view.registry();
  if (!registry.has('range')) return null;
  return (client) => findRange(registry, client) !== null;
};
