import * as fc from 'fast-check';
import { SEED } from '../runner/effort.ts';
import { MAX_PROPERTY_CASES } from './scope.ts';

// Loaded tests get this module when they import fast-check. It limits the cases of a property, and skips shrinking.

export * from 'fast-check';

export function assert<T>(property: fc.Property<T>, parameters: fc.Parameters<T> = {}): Promise<void> {
  return fc.assert(property, {
    seed: SEED,
    ...parameters,
    numRuns: Math.min(parameters.numRuns ?? MAX_PROPERTY_CASES, MAX_PROPERTY_CASES),
    endOnFailure: true,
  });
}
