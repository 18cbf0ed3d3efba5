import {
  type CallOptions,
  type ExposedPaths,
  type Exposure,
  type ManagedExposures,
  MetadError,
} from '@metad/metad-api/client';
import { type Difference, recordDifferences } from './differences.ts';
import { type Finding, warningOf } from './health.ts';
import type { BatchPlan } from './previews.ts';
import { printable } from './text.ts';
import { targetOf } from './values.ts';

const MAX_NAMED = 10;

/** One line for each path, such as `/nodes of red, blue`. */
export function describeExposed(paths: ExposedPaths): string[] {
  return Object.entries(paths).map(([path, tenants]) =>
    printable(`${path} of ${tenants.includes('*') ? 'every tenant' : tenants.join(', ')}`),
  );
}

/**
 * Plans to replace what a host, an address or a range may see of other tenants. The write fails if the exposure is no
 * longer as it was at `version`.
 */
export function planExposure(
  reader: string,
  { present, version }: { readonly present: Exposure | undefined; readonly version: number },
  after: ExposedPaths,
): BatchPlan {
  const before = present?.paths ?? {};
  const condition = present
    ? { path: `/${present.reader}`, version }
    : ({ path: `/${reader}`, absent: true } as const);
  const sorted = (paths: ExposedPaths) =>
    Object.fromEntries(Object.entries(paths).map(([path, tenants]) => [path, [...new Set(tenants)].sort()]));
  const differences: Difference[] = recordDifferences(`exposure ${reader}`, sorted(before), sorted(after));
  return {
    differences,
    batch: {
      if: [{ tree: 'exposure', ...condition }],
      do: [{ put: targetOf('/v1/exposures', `/${reader}`), value: { paths: after } }],
    },
  };
}

/** Returns the health warning about exposures that the upgrade has stored. */
export async function readExposureFindings(
  exposures: Pick<ManagedExposures, 'list'>,
  { signal }: Pick<CallOptions, 'signal'>,
): Promise<Finding[]> {
  const readers: string[] = [];
  try {
    for await (const { reader, confirmed } of exposures.list({ signal }))
      if (!confirmed) readers.push(reader);
  } catch (error) {
    // The credential may not read rules, the node runs 0.11.0, or it has a fault that another test reports.
    if (!(error instanceof MetadError)) throw error;
  }
  if (readers.length === 0) return [];
  const more = readers.length > MAX_NAMED ? `, and ${readers.length - MAX_NAMED} more` : '';
  const fault = `these machines could read data of other tenants before the upgrade, and still can: ${printable(readers.slice(0, MAX_NAMED).join(', '))}${more}`;
  const remedy =
    'review them with metadctl exposure list, and run metadctl exposure confirm or metadctl exposure remove for each';
  return [warningOf('exposures', { fault, remedy })];
}
