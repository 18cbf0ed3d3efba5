import { storedCredentials } from '@metad/metad-api';
import { findExposures } from '../../base/config/exposures.ts';
import { type NodeConfig, staleAfterMs } from '../../base/config/node-config.ts';
import { droppedLogLines, stuckThreads } from '../../base/process/vitals.ts';
import { faultTolerance, linksOf, trustedNodes } from '../../node/consensus/members.ts';
import { type CalendarEntry, dueExpiries, readCalendar } from './calendar.ts';
import type { ClusterParts } from './cluster-app.ts';
import { type BigJson, metricsAnswer } from './openraft-json.ts';

type StatusParts = Pick<
  ClusterParts,
  | 'node'
  | 'store'
  | 'identity'
  | 'transport'
  | 'maxFeatureLevel'
  | 'disk'
  | 'diskReports'
  | 'currentConfig'
  | 'state'
  | 'snapshots'
  | 'syncProbe'
  | 'strays'
  | 'learners'
  | 'now'
>;

/** The answer to `GET /metrics`. */
export function metricsOf({
  node,
  store,
  identity,
  transport,
  maxFeatureLevel,
  disk,
  diskReports,
  currentConfig,
  state: reader,
  snapshots: { rewrites },
  ...parts
}: StatusParts): BigJson {
  const { log, state, snapshots } = store;
  const status = node.status();
  const links = linksOf(status, transport);
  const time = parts.now() ?? Date.now();
  return metricsAnswer({
    status,
    links,
    faultTolerance: faultTolerance(status, links),
    identity: identity(),
    applied: state.applied,
    snapshot: snapshots.newest?.last ?? null,
    logIdOf: (index) => (index === log.compacted.index ? log.compacted : log.logId(index)),
    contact: node.contact,
    isRemoved: node.state.isRemoved,
    waitsFor: node.state.waitsFor,
    isQuarantined: node.state.quarantine !== null,
    featureLevel: { present: state.featureLevel, max: maxFeatureLevel },
    disk: disk.room,
    writableBytes: diskReports.writableBytes,
    version: node.version,
    erasure: { erased: state.erasedVersion, cleared: log.clearedVersion, progress: rewrites.progress },
    stuckThreads: stuckThreads(),
    droppedLogLines: droppedLogLines(),
    exposures: findExposures(currentConfig(), {
      hasCredentials: storedCredentials({ state: reader }).hasCredentials(),
      hasPeers: trustedNodes(status.membership.membership).size > 1,
    }),
    health: {
      ...healthOf({ ...parts, node, store }, currentConfig()),
      invited: parts.learners.describe(),
      refused_learners: parts.learners.links.refused.list(),
      expiries: dueExpiries(calendarOf({ node, state: reader, currentConfig }, time), time),
    },
  });
}

export function calendarOf(
  { node, state, currentConfig }: Pick<StatusParts, 'node' | 'state' | 'currentConfig'>,
  now: number,
): CalendarEntry[] {
  const { tls, start } = currentConfig();
  const { membership } = node.status().membership;
  return state.read((view) =>
    readCalendar({ tls, stored: start.type === 'invited' ? null : view, membership, now }),
  );
}

function healthOf(
  {
    node,
    store,
    syncProbe,
    strays,
    now,
  }: Pick<StatusParts, 'node' | 'store' | 'syncProbe' | 'strays' | 'now'>,
  config: NodeConfig,
): Record<string, BigJson> {
  const time = now();
  return {
    // The same barriers and the same bound as in `/current`.
    stale: !node.state.caughtUp || node.proofAgeMs > staleAfterMs(config),
    sync_fault: syncProbe.fault,
    state_bytes: store.state.bytes,
    max_state_bytes: config.limits.maxStateBytes,
    clock_skew_ms: time === null ? null : Date.now() - time,
    left_behind: node.isLeftBehind,
    strays: strays.list(),
  };
}
