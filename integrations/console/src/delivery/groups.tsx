import type { GroupMember, ManagedGroup } from '@metad/metad-api/client';
import { useState } from 'preact/hooks';
import { plural } from '../../../operator-shared/src/text.ts';
import { Badge, Card, Table, type Tone } from '../parts/layout.tsx';
import { asSentence, Loaded, Notice } from '../parts/notice.tsx';
import { Ago, DataLink, MachineLink, Text } from '../parts/text.tsx';
import { useSession } from '../state/session.ts';
import { useRead } from '../state/use-read.ts';

/** Slots and warnings change without a version, so they are polled. */
const REFRESH_MS = 2000;
const MAX_MEMBERS = 200;

const TONES: Readonly<Record<GroupMember['state'], Tone>> = {
  present: 'good',
  absent: 'bad',
  member: 'plain',
  excluded: 'warn',
};

/** Shows the groups, and the members of one of them. Shows nothing if there is no group. */
export function Groups() {
  const { client } = useSession();
  const [chosen, setChosen] = useState('');
  const read = useRead('groups', (options) => client.groups.page(options), {
    everyMs: REFRESH_MS,
    isCostly: true,
  });
  const groups = read.value?.items ?? [];
  const group = groups.find(({ name }) => name === chosen) ?? groups[0];
  if (group === undefined) return null;
  const choice = (
    <select aria-label="Group" value={group.name} onChange={(event) => setChosen(event.currentTarget.value)}>
      {groups.map(({ name }) => (
        <option key={name}>{name}</option>
      ))}
    </select>
  );
  return (
    <>
      {groups.flatMap(({ name, warning }) =>
        warning === null ? (
          []
        ) : (
          <Notice key={name} tone="warn" title={`The group ${name} needs attention`}>
            <p>
              <Text of={asSentence(warning)} />
            </p>
          </Notice>
        ),
      )}
      <Card title="Groups" actions={choice}>
        <Members group={group} />
      </Card>
    </>
  );
}

function Members({ group: { name, slots, holders } }: { readonly group: ManagedGroup }) {
  const { client } = useSession();
  const read = useRead(
    name,
    (options) => client.groups.members.page({ ...options, group: name, pageSize: MAX_MEMBERS }),
    { isCostly: true },
  );
  return (
    <Loaded read={read}>
      {({ items, cursor }) => (
        <>
          <Table label="Members" heads={['Host', 'State', 'Since', 'Reload slot']}>
            {items.map(({ host, state, since }) => {
              const slot = holders.find((holder) => holder.host === host);
              return (
                <tr key={host}>
                  <th scope="row">
                    <MachineLink of={{ host, address: null, range: null }} />
                  </th>
                  <td>
                    <Badge tone={TONES[state]}>{state}</Badge>
                  </td>
                  <td>{since === null ? '–' : <Ago iso={since} />}</td>
                  <td>
                    {slot ? (
                      <>
                        taken <Ago iso={slot.since} />
                      </>
                    ) : (
                      '–'
                    )}
                  </td>
                </tr>
              );
            })}
          </Table>
          <footer class="muted">
            {cursor !== null &&
              `Showing the first ${MAX_MEMBERS} members. Run metadctl group show to see all of them. `}
            {slots !== null && `${holders.length} of ${plural(slots, 'reload slot')} taken. `}
            Declared at <DataLink path={`/_metad/groups/${name}`} />.
          </footer>
        </>
      )}
    </Loaded>
  );
}
