import type { GroupNotes } from '../../delivery/rollout/tally.ts';
import type { GroupIndex } from '../groups.ts';
import { presentSince, readSlots, type Slot } from '../stored.ts';

const MAX_NAMED_HOLDERS = 3;

/** Returns what a rollout says about the members of groups, for one scan of the state. */
export function groupNotesIn(index: GroupIndex): GroupNotes | null {
  if (index.byName.size === 0) return null;
  const slotsByGroup = new Map<string, Slot[]>();
  return (view, host) => {
    const group = index.groupOfHost(view, host);
    if (group === undefined) return null;
    const slots = slotsByGroup.getOrInsertComputed(group.name, (name) => readSlots(view, name));
    // A member that is down because of its reload still holds up the rollout.
    if (slots.some((slot) => slot.host === host))
      return { isAbsent: false, text: `it holds a reload slot of the group ${group.name}` };
    if (group.presence !== null && presentSince(view.value('data', `${group.presence}/${host}`)) === null)
      return { isAbsent: true, text: `it is absent from the group ${group.name}` };
    if (slots.length < (group.slots ?? Infinity)) return null;
    const holders = slots.toSorted((a, b) => a.since.localeCompare(b.since)).slice(0, MAX_NAMED_HOLDERS);
    const names = `${holders.map((slot) => slot.host).join(', ')}${slots.length > holders.length ? ' and others' : ''}`;
    return { isAbsent: false, text: `all reload slots of the group ${group.name} are held by ${names}` };
  };
}
