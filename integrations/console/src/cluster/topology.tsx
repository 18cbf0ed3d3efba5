import {
  type ClusterView,
  hasCaughtUp,
  isInvited,
  isStuck,
  type Member,
} from '../../../operator-shared/src/cluster-view.ts';
import { isUnwell } from '../../../operator-shared/src/invited-learner-checks.ts';
import { isServing } from '../../../operator-shared/src/member-checks.ts';
import { slownessOf } from '../../../operator-shared/src/slow-nodes.ts';
import { formatBytes } from '../../../operator-shared/src/text.ts';
import type { Tone } from '../parts/layout.tsx';

const [WIDTH, HEIGHT] = [560, 280];
const RADIUS = 23;
/** The drawing prefers learners that have a problem. The table of members can list all learners. */
const MAX_LEARNERS = 6;

interface PositionedMember {
  readonly member: Member;
  readonly x: number;
  readonly y: number;
  /** The label lies outside the ring, where no link crosses it. */
  readonly isLabelAbove: boolean;
}

/** Returns the colour for a member's health. An invited learner is never `bad`, as the cluster does not depend on it. */
export function toneOf(member: Member, view: ClusterView): Tone {
  if (isInvited(member)) return isUnwell(member, view) ? 'warn' : 'plain';
  const { status, role, lag } = member;
  if (status === null || !isServing(member) || isStuck(member)) return 'bad';
  if (
    member.isStale ||
    status.sync_fault ||
    status.disk_short ||
    slownessOf(member) !== null ||
    role === 'candidate' ||
    (lag !== null && !hasCaughtUp(member))
  )
    return 'warn';
  return role === 'leader' ? 'accent' : 'plain';
}

/**
 * Draws the voters in a ring, the learners beside it, and their links. Each node keeps its position when the leader
 * changes.
 */
export function Topology({ view }: { readonly view: ClusterView }) {
  const learners = [...view.members.filter(({ isVoter }) => !isVoter), ...view.invited];
  const voters = ring(
    view.members.filter(({ isVoter }) => isVoter),
    learners.length === 0 ? WIDTH / 2 : 175,
  );
  const healthRank = (member: Member): number => Number(toneOf(member, view) === 'plain');
  const chosen = learners.toSorted((a, b) => healthRank(a) - healthRank(b)).slice(0, MAX_LEARNERS);
  const drawn = grid(learners.filter((learner) => chosen.includes(learner)));
  // Each learner gets a line to the leader. If no leader responds, it goes to the console's node, if that is a voter.
  const learnerSource = voters.find(({ member }) => member.id === (view.leader ?? view.asked).id);
  const pairs = [
    ...voters.flatMap((one, i) => voters.slice(i + 1).map((other) => [one, other] as const)),
    ...(learnerSource === undefined ? [] : drawn.map((learner) => [learnerSource, learner] as const)),
  ];
  const label = [...view.members, ...chosen.filter(isInvited)]
    .map((member) => `node ${member.id}: ${noteOf(member) ?? member.role}`)
    .join(', ');
  return (
    <svg class="topology" viewBox={`0 0 ${WIDTH} ${HEIGHT}`} role="img" aria-label={label}>
      {pairs.map(([a, b]) => (
        <line
          key={`${a.member.id} ${b.member.id}`}
          class={linkClass(a.member, b.member)}
          x1={a.x}
          y1={a.y}
          x2={b.x}
          y2={b.y}
        />
      ))}
      {[...voters, ...drawn].map((positioned) => (
        <NodeMark key={positioned.member.id} {...positioned} tone={toneOf(positioned.member, view)} />
      ))}
      {learners.length > drawn.length && (
        <text class="note" x={450} y={HEIGHT - 4}>
          and {learners.length - drawn.length} more
        </text>
      )}
    </svg>
  );
}

function ring(members: readonly Member[], centre: number): PositionedMember[] {
  if (members.length === 1)
    return members.map((member) => ({ member, x: centre, y: 120, isLabelAbove: false }));
  const [middle, height] = members.length === 3 ? [153, 82] : [135, 68];
  return members.map((member, i) => {
    const angle = (2 * Math.PI * i) / members.length;
    return {
      member,
      x: centre + 118 * Math.sin(angle),
      y: middle - height * Math.cos(angle),
      isLabelAbove: Math.cos(angle) > 0.1,
    };
  });
}

function grid(members: readonly Member[]): PositionedMember[] {
  const columns = members.length > 3 ? 2 : 1;
  const rows = Math.ceil(members.length / columns);
  return members.map((member, i) => ({
    member,
    x: columns === 1 ? 460 : 395 + 112 * (i % columns),
    y: 116 + 86 * (Math.floor(i / columns) - (rows - 1) / 2),
    isLabelAbove: false,
  }));
}

/** Returns the CSS class of a link. A link is down if either end says so. */
function linkClass(a: Member, b: Member): string {
  const reports = [a.status?.links[b.id], b.status?.links[a.id]];
  if (reports.includes(false)) return 'down';
  if (!reports.includes(true)) return 'unknown';
  return a.role === 'leader' || b.role === 'leader' ? 'leading' : 'up';
}

/**
 * Returns the note for a member that is absent, is slow or does not respond, or else null. `noLink` gets no note: it
 * only means that the console's node has no link with this invited learner, and so could not query it.
 */
function noteOf(member: Member): string | null {
  if (isInvited(member) && member.isAbsent) return 'absent';
  const slow = slownessOf(member);
  if (slow !== null) return `slow ${slow.cause}`;
  return member.noAnswer === null || member.noAnswer.cause === 'noLink' ? null : 'no response';
}

/** One member's circle and labels. The id of an invited learner has nine digits, so only the last three are shown. */
function NodeMark({ member, x, y, isLabelAbove, tone }: PositionedMember & { readonly tone: Tone }) {
  const { id, role, status, lag, isVoter } = member;
  const free = status?.disk_free_bytes ?? null;
  const facts = [
    ...(lag === null ? [] : [`lag ${lag}`]),
    ...(free === null ? [] : [`${formatBytes(free)} free`]),
  ];
  const top = isLabelAbove ? -RADIUS - 24 : RADIUS + 17;
  return (
    <g class={`node ${tone} ${isVoter ? '' : 'learner'}`} transform={`translate(${x} ${y})`}>
      <circle r={RADIUS} />
      <text class="id" y={5}>
        {isInvited(member) ? String(id).slice(-3) : id}
      </text>
      <text class="role" y={top}>
        {role}
      </text>
      <text class="note" y={top + 14}>
        {noteOf(member) ?? facts.join(' · ')}
      </text>
    </g>
  );
}
