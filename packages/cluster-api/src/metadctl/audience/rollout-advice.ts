import type { Rollout, SilentNode } from '@metad/metad-api/client';
import { formatMs } from '../../base/config/values.ts';

interface Asked {
  readonly wait?: true;
  readonly active?: number;
}

/** What the result of a rollout does not show, and how to go on. */
export function adviceOn(rollout: Rollout, asked: Asked): string[] {
  const { version, counts, hosts, silent, exact, unkept = version } = rollout;
  const later = [rollout, ...hosts].find(({ supersededBy }) => supersededBy)?.supersededBy;
  const lines: string[] = [];
  if (later)
    lines.push(
      `Version ${later} has replaced this one. Follow it with metadctl rollout ${later}, or make the change again.`,
    );
  else if (counts.behind > 0 && asked.wait)
    lines.push(
      'metadctl requests HOST shows how a host asks. --active TIME leaves out those that have stopped asking earlier.',
    );
  if (counts.unknown > 0) lines.push(...silent.map((node) => adviceOnSilence(node, asked)));
  if (counts.unknown > 0 && silent.length === 0)
    lines.push(
      'A host that never asks stays unknown. --active TIME counts only recent requests and restarts.',
    );
  if (exact) return lines;
  return [
    ...lines,
    unkept === version
      ? 'The changes of this version are not kept, so it counts as a change of everything.'
      : `The changes of the later version ${unkept} are not kept, and may have replaced these. Follow that version too.`,
  ];
}

function adviceOnSilence({ node, awaySince }: SilentNode, { active }: Asked): string {
  const remedy = `start or repair it, or run metadctl member remove ${node} and use --active TIME`;
  if (awaySince === undefined) return `Node ${node} may have requests that count: ${remedy}.`;
  const awayMs = Math.max(1, Math.floor((Date.now() - Date.parse(awaySince)) / 1000)) * 1000;
  const shorter = active === undefined || active >= awayMs ? 'with an --active time below that' : 'again';
  return `Node ${node} has been away for ${formatMs(awayMs)}. Run this ${shorter} to leave it out, or start it.`;
}
