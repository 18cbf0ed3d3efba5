import type { Operations } from '@metad/kv-store';
import { HOSTS_LEVEL, type Preview } from '@metad/kv-store/internal';
import type { Reach } from '../../client/delivery.ts';
import { type Checked, detailed, ok, type Worded } from '../../http/problem.ts';
import { quote } from '../../render/quote.ts';
import type { RequestVariables } from '../../routing/context.ts';
import type { Gathering } from '../peer-queries/cluster-requests.ts';
import type { Observations } from '../peer-queries/observations.ts';
import type { Scan, Scans, Work } from '../scan/scans.ts';
import { AccessState } from './access-state.ts';
import { type Effects, findEffects } from './effects.ts';
import { findEmptyTargets } from './empty-targets.ts';
import { Reached } from './reached.ts';
import { RefusedGuests } from './refused-guests.ts';
import { findShownChanges } from './shown-changes.ts';

/** What a previewed write would mean for guests. It takes a scan and perhaps a survey, so no real write has one. */
export interface Forecast extends Effects {
  readonly reach: Reach;
  readonly emptyTargets: readonly string[];
  readonly warnings: readonly (string | Worded)[];
}

/** Null unless the preview has `reach=true`. Below feature level 3 there is no list of the clients. */
export async function forecastIfAsked(
  { http, search }: Pick<RequestVariables, 'http' | 'search'>,
  write: { readonly preview: Preview; readonly operations: Operations },
  { scans, observations }: { readonly scans: Scans; readonly observations: Observations },
): Promise<Checked<Forecast | null>> {
  if (search?.get('reach') !== 'true') return ok(null);
  return await scans.run(http, function* (scan) {
    if (scan.view.featureLevel() < HOSTS_LEVEL) return ok(null);
    return ok(yield* forecast(scan, write.preview, write.operations, observations.gathering()));
  });
}

function* forecast(
  scan: Scan,
  preview: Preview,
  operations: Operations,
  gathering: Gathering,
): Work<Forecast> {
  const sides = yield* AccessState.around(scan, preview);
  const reached = new Reached(scan, sides);
  yield* reached.addChanged(preview);
  yield* reached.addSettled(preview);
  // Before the readers are added: a change of the data refuses nobody.
  const refused = new RefusedGuests(scan, sides, gathering);
  yield* refused.find(reached);
  yield* reached.addReaders(yield* findShownChanges(scan, preview, operations));
  const emptyTargets = yield* findEmptyTargets(scan, preview);
  const isKnown = !preview.access.some(({ type }) => type === 'unknown');
  return {
    reach: {
      hosts: reached.hosts.size,
      addresses: reached.addresses.size,
      ranges: reached.ranges.size,
      exact: !preview.isTruncated,
      refused: refused.count,
      refusedExact: refused.isExact && isKnown,
    },
    ...(yield* findEffects(scan, sides, preview)),
    emptyTargets,
    warnings: [...refused.warnings(), ...emptyTargets.map(describeEmpty)],
  };
}

function describeEmpty(path: string): Worded {
  return detailed(
    { message: `the mapping target ${quote(path)} has no data` },
    { path, remedy: 'fillTarget' },
  );
}
