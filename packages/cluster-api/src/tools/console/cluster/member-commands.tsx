import { useState } from 'preact/hooks';
import { isInvited, type Member } from '../../shared/cluster-view.ts';
import { Command, Select } from '../parts/controls.tsx';

interface Change {
  /** The members that it can apply to. Absent: it concerns a new node. */
  readonly fits?: (member: Member) => boolean;
  readonly words: (id: string) => string;
}

const always = (): boolean => true;

/** They suggest no id for a new node: the next number may have belonged to a removed one. */
const CHANGES = {
  'Add a voter': { words: () => 'member add NEW_ID HOST:PORT' },
  'Add a learner': { words: () => 'member add NEW_ID HOST:PORT --learner' },
  Replace: { fits: (member) => !isInvited(member), words: (id) => `member replace ${id} NEW_ID HOST:PORT` },
  Promote: { fits: (member) => !member.isVoter && !isInvited(member), words: (id) => `member promote ${id}` },
  Demote: { fits: ({ isVoter }) => isVoter, words: (id) => `member demote ${id}` },
  Remove: { fits: always, words: (id) => `member remove ${id}` },
} satisfies Record<string, Change>;
type Name = keyof typeof CHANGES;

/** The console changes no members itself: metadctl checks each step, and waits for the new node. */
export function MemberCommands({ members }: { readonly members: readonly Member[] }) {
  const [chosenName, setName] = useState<Name>('Add a voter');
  const [chosenNode, setNode] = useState('');
  const changeOf = (name: Name): Change => CHANGES[name];
  const names = (Object.keys(CHANGES) as Name[]).filter((name) =>
    members.some(changeOf(name).fits ?? always),
  );
  const name = names.includes(chosenName) ? chosenName : 'Add a voter';
  const { fits, words } = changeOf(name);
  const ids = new Map(members.filter(fits ?? always).map(({ id }) => [`node ${id}`, String(id)]));
  const nodes = [...ids.keys()];
  const node = nodes.includes(chosenNode) ? chosenNode : (nodes.at(-1) ?? '');
  return (
    <footer class="row">
      <Select label="Change of the members" options={names} value={name} onChange={setName} />
      {fits && <Select label="Member" options={nodes} value={node} onChange={setNode} />}
      <Command text={`metadctl ${words(ids.get(node) ?? '')}`} />
    </footer>
  );
}
