import type { Invitation, NewInvitation } from '@metad/metad-api/client';
import { useState } from 'preact/hooks';
import { formatSpan, plural, shortTime } from '../../../operator-shared/src/text.ts';
import { Check, Command, Copy, submitting } from '../parts/controls.tsx';
import { Field } from '../parts/fields.tsx';
import { Badge, Card, Dialog, Table } from '../parts/layout.tsx';
import { Failure, Loaded, Notice } from '../parts/notice.tsx';
import { Block, shortened, Text } from '../parts/text.tsx';
import { isKind, useSession } from '../state/session.ts';
import { useChange } from '../state/use-change.ts';
import { useRead } from '../state/use-read.ts';

const MAX_FIELD_CHARACTERS = 40;
/** The defaults of `metadctl member invite`. */
const DEFAULT_FORM = { uses: '1', expires: '1h', removeAfter: '1d', reports: false, tokens: false };
const REFRESH_MS = 5000;

/**
 * The card that lists, creates and revokes the invitations of learners, like `metadctl member invite` and `metadctl
 * invitation`. The card needs the scope `admin`. `isHidden` hides only the list: an open dialog stays, as it may show a
 * new secret.
 */
export function Invitations({ isHidden }: { readonly isHidden: boolean }) {
  const { client } = useSession();
  const [isInviting, setInviting] = useState(false);
  // Counts this card's writes. It is the key of the read, so each write reads the list again.
  const [changes, setChanges] = useState(0);
  const [error, setError] = useState<unknown>(null);
  const read = useRead(String(changes), ({ signal }) => client.cluster.invitations({ signal }), {
    everyMs: REFRESH_MS,
    keepsLast: true,
  });
  const change = useChange();
  const refresh = (): void => setChanges((last) => last + 1);
  const revoke = (id: string): void => {
    if (!confirm(`Revoke the invitation ${id}? Learners that have already joined with it remain members.`))
      return;
    setError(null);
    change((signal) => client.cluster.revokeInvitation(id, { signal })).then(refresh, setError);
  };
  const invite = (
    <button type="button" onClick={() => setInviting(true)}>
      Invite a learner
    </button>
  );
  const list = (
    <Card title="Invitations" actions={invite}>
      <Failure error={error} />
      <Loaded read={read}>
        {(all) => {
          const valid = all.filter(({ state }) => state === 'valid');
          return valid.length === 0 ? (
            <p class="padded muted">
              There are no valid invitations. With an invitation, a learner joins the cluster by itself, and
              serves metadata without voting.
            </p>
          ) : (
            <Table
              label="Valid invitations"
              heads={['Id', 'Used', 'Expires', 'Removal after', 'Passes on', 'Author', 'Change']}
            >
              {valid.map((one) => (
                <Row key={one.id} invitation={one} onRevoke={() => revoke(one.id)} />
              ))}
            </Table>
          );
        }}
      </Loaded>
    </Card>
  );
  return (
    <>
      {!isHidden && list}
      {isInviting && <InviteDialog onCreated={refresh} onClose={() => setInviting(false)} />}
    </>
  );
}

function Row({ invitation, onRevoke }: { readonly invitation: Invitation; readonly onRevoke: () => void }) {
  const { id, used, uses, expires, removeAfterSeconds, author } = invitation;
  const rights = (['reports', 'tokens'] as const).filter((right) => invitation[right]);
  return (
    <tr>
      <th scope="row">
        <Text of={id} />
      </th>
      <td>{`${used} of ${uses ?? 'unlimited'}`}</td>
      <td>{expires === null ? 'never' : shortTime(expires)}</td>
      <td>{removeAfterSeconds === null ? 'never' : formatSpan(removeAfterSeconds * 1000)}</td>
      <td>
        {rights.length === 0 ? <span class="muted">–</span> : <Badge tone="warn">{rights.join(', ')}</Badge>}
      </td>
      <td>
        <bdi>{shortened(author)}</bdi>
      </td>
      <td class="changes">
        <button type="button" class="bad" aria-label={`Revoke ${id}`} onClick={onRevoke}>
          Revoke
        </button>
      </td>
    </tr>
  );
}

function InviteDialog({ onCreated, onClose }: Readonly<Record<'onCreated' | 'onClose', () => void>>) {
  const { client } = useSession();
  const change = useChange();
  const [form, setForm] = useState(DEFAULT_FORM);
  const [state, setState] = useState<{ isBusy?: true; error?: unknown; created?: NewInvitation }>({});
  const bind = (part: 'uses' | 'expires' | 'removeAfter') => ({
    limit: MAX_FIELD_CHARACTERS,
    value: form[part],
    onInput: (text: string) => setForm({ ...form, [part]: text }),
  });
  const limitIn = (text: string) => (['unlimited', 'never'].includes(text.trim()) ? null : text.trim());
  const uses = limitIn(form.uses);
  const invite = (): void => {
    setState({ isBusy: true });
    const limits = {
      uses: uses === null ? null : Number(uses),
      expires: limitIn(form.expires),
      removeAfter: limitIn(form.removeAfter),
    };
    void change((signal) => client.cluster.invite({ ...form, ...limits }, { signal }))
      .then(
        (created) => setState({ created }),
        (error: unknown) => setState({ error }),
      )
      .finally(onCreated);
  };
  if (state.created) return <NewInvitationDialog invitation={state.created} onClose={onClose} />;
  const send = (
    <button type="submit" form="invite" class="primary" disabled={state.isBusy}>
      Create the invitation
    </button>
  );
  return (
    <Dialog title="Invite a learner" onClose={onClose} actions={send}>
      <form id="invite" class="stack" onSubmit={submitting(invite)}>
        <Field
          label="Learners"
          hint="How many learners may join: a number, or unlimited."
          fault={
            uses === null || /^[1-9]\d{0,14}$/.test(uses)
              ? null
              : 'Enter a positive whole number, or unlimited.'
          }
          {...bind('uses')}
        />
        <Field
          label="Expires"
          hint="A duration such as 1h or 90d, a date such as 2027-01-31, or never."
          {...bind('expires')}
        />
        <Field
          label="Removal after"
          hint="How long a learner may be disconnected before it is removed, such as 15m, or never."
          {...bind('removeAfter')}
        />
        <Check
          label="Allow the learners to forward the SSH host keys and passwords that guests report"
          checked={form.reports}
          onChange={(reports) => setForm({ ...form, reports })}
        />
        <Check
          label="Allow the learners to forward requests for identity tokens"
          checked={form.tokens}
          onChange={(tokens) => setForm({ ...form, tokens })}
        />
      </form>
      {(form.reports || form.tokens) && (
        <Notice
          tone="warn"
          title="Anyone with root access to such a learner can send these requests in the name of any host"
        />
      )}
      {isKind(state.error, 'unknownOutcome') ? (
        <Notice tone="bad" title="No response arrived">
          <p>
            An invitation may have been created, but its secret is lost. Revoke the invitation, and create
            another.
          </p>
        </Notice>
      ) : (
        <Failure error={state.error} />
      )}
    </Dialog>
  );
}

/** Shows the secret of a new invitation, which the cluster never returns again. */
function NewInvitationDialog({
  invitation: { id, invitation, uses, addresses },
  onClose,
}: {
  readonly invitation: NewInvitation;
  readonly onClose: () => void;
}) {
  return (
    <Dialog
      title={`An invitation for ${uses === null ? 'any number of learners' : plural(uses, 'learner')}`}
      closing="Close"
      onClose={onClose}
    >
      <Notice
        tone="warn"
        title="Anyone who has this invitation can join the cluster and read all data. It is never shown again."
      />
      <div class="command">
        <Block label="Invitation" of={invitation} />
        <Copy text={invitation} label="Copy the invitation" />
      </div>
      <p>
        Save the invitation in a file on the new machine, and start the learner with an empty data directory:
      </p>
      <div class="row">
        <Command text="metad --invitation_file FILE" />
      </div>
      <p class="muted">
        That machine must reach <Text of={addresses.join(', ')} />. To revoke the invitation, use its id{' '}
        <Text of={id} />.
      </p>
    </Dialog>
  );
}
