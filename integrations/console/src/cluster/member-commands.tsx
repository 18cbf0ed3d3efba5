import { useState } from 'preact/hooks';
import { isInvited, type Member } from '../../../operator-shared/src/cluster-view.ts';
import { Command, Select } from '../parts/controls.tsx';

interface MemberChange {
  /** Whether the change can apply to this member. Absent if the change adds a new node. */
  readonly fits?: (member: Member) => boolean;
  readonly argumentsOf: (id: string) => string;
}

const always = (): boolean => true;

/** The commands suggest no id for a new node: the next number may have belonged to a removed node. */
const CHANGES = {
  'Add a voter': { argumentsOf: () => 'member add NEW_ID HOST:PORT' },
  'Add a learner': { argumentsOf: () => 'member add NEW_ID HOST:PORT --learner' },
  Replace: { fits: ({ isVoter }) => isVoter, argumentsOf: (id) => `cluster replace ${id} [ADDRESS]` },
  'Replace, without packages': {
    fits: (member) => !isInvited(member),
    argumentsOf: (id) => `member replace ${id} NEW_ID HOST:PORT`,
  },
  Promote: {
    fits: (member) => !member.isVoter && !isInvited(member),
    argumentsOf: (id) => `member promote ${id}`,
  },
  Demote: { fits: ({ isVoter }) => isVoter, argumentsOf: (id) => `member demote ${id}` },
  Remove: { fits: always, argumentsOf: (id) => `member remove ${id}` },
} satisfies Record<string, MemberChange>;
type Name = keyof typeof CHANGES;

/**
 * Composes a command of metadctl for the user to copy. The console changes no members itself, because metadctl
 * checks each step and waits for the new node.
 */
export function MemberCommands({ members }: { readonly members: readonly Member[] }) {
  const [chosenName, setName] = useState<Name>('Add a voter');
  const [chosenNode, setNode] = useState('');
  const changeOf = (name: Name): MemberChange => CHANGES[name];
  const names = (Object.keys(CHANGES) as Name[]).filter((name) =>
    members.some(changeOf(name).fits ?? always),
  );
  const name = names.includes(chosenName) ? chosenName : 'Add a voter';
  const { fits, argumentsOf } = changeOf(name);
  const ids = new Map(members.filter(fits ?? always).map(({ id }) => [`node ${id}`, String(id)]));
  const nodes = [...ids.keys()];
  const node = nodes.includes(chosenNode) ? chosenNode : (nodes.at(-1) ?? '');
  return (
    <footer class="row">
      <Select label="Change of the members" options={names} value={name} onChange={setName} />
      {fits && <Select label="Member" options={nodes} value={node} onChange={setNode} />}
      <Command text={`metadctl ${argumentsOf(ids.get(node) ?? '')}`} />
    </footer>
  );
}
