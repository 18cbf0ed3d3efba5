import { ruledGrant } from '@metad/kv-store/internal/host-model';
import { fromStored, type Grant, grantDifferences, grantDocument, NO_GRANT } from '../../operator/grant.ts';
import { editGrant, parseKey } from '../../operator/grant-edit.ts';
import { Field, submitting } from '../parts/controls.tsx';
import { Differences } from '../parts/differences.tsx';
import { Card, PageHead } from '../parts/layout.tsx';
import { Failure, Forbidden, Notice } from '../parts/notice.tsx';
import { shortened } from '../parts/text.tsx';
import { useDraft } from '../state/drafts.ts';
import { LINKS, navigate } from '../state/route.ts';
import { bootPathOf, has, may } from '../state/scopes.ts';
import { isKind, useSession } from '../state/session.ts';
import { useWrite } from '../state/use-write.ts';

const BLANK = { name: '', addresses: '', keys: '', userData: '' };
const MAX_NAME_CHARACTERS = 253;
const MAX_LIST_CHARACTERS = 32 * 1024;
const MAX_FILE_CHARACTERS = 1024 * 1024;

export function AddHostPage() {
  const { scopes } = useSession();
  return (
    <>
      <PageHead title="Add a host" parent={['Hosts', LINKS.hosts()]} />
      {has(scopes, 'rules') ? <Form /> : <Forbidden needs="the scope rules" />}
    </>
  );
}

/** Like `metadctl host add`: the host gets its own branch as `/self/node`, and a rule for each target. */
function grantFor(
  name: string,
  text: string,
): { readonly grant: Grant; readonly invalid: string | undefined } {
  const lines = text
    .split('\n')
    .map((line) => line.trim())
    .filter(Boolean);
  const model = fromStored(ruledGrant(name));
  const path = lines.map(parseKey).filter((key) => key !== null);
  return { grant: editGrant(model, { path }), invalid: lines.find((line) => parseKey(line) === null) };
}

function Form() {
  const { client, scopes } = useSession();
  const [draft, setDraft] = useDraft<typeof BLANK>('new host');
  const form = draft ?? BLANK;
  const write = useWrite(form);
  const bind = (field: keyof typeof BLANK) => ({
    value: form[field],
    onInput: (text: string) => setDraft({ ...form, [field]: text }),
  });
  const name = form.name.trim();
  const addresses = form.addresses.split(/[\s,]+/).filter(Boolean);
  const { grant, invalid } = grantFor(name, form.keys);
  const mayBoot = may(scopes, 'write', bootPathOf(name));
  const isComplete = name !== '' && addresses.length > 0 && invalid === undefined;
  const leave = (link: string): void => {
    setDraft(null);
    navigate(link);
  };
  const add = async () => {
    const settings = {
      addresses,
      ...grantDocument(grant),
      ...(form.userData !== '' && { cloudInit: { 'user-data': form.userData } }),
    };
    const isDone = await write.send('Added the host', (options) =>
      client.hosts.put(name, settings, { ...options, onlyIf: 'absent' }),
    );
    if (isDone) leave(LINKS.host(name));
  };
  return (
    <div class="columns even">
      <form class="card" onSubmit={submitting(add)}>
        <div class="padded stack">
          <Field label="Name" placeholder="web-3" maxLength={MAX_NAME_CHARACTERS} {...bind('name')} />
          <Field
            label="Addresses"
            placeholder="10.0.0.13"
            hint="Separate several by spaces. Write 10.0.0.13@red for another network."
            maxLength={MAX_LIST_CHARACTERS}
            {...bind('addresses')}
          />
          <Field
            label="More keys in /self"
            placeholder={'role=/roles/web\nconfig=/sites/a,/roles/web'}
            hint={
              invalid === undefined ? (
                'Optional. One KEY=PATH on each line. Of several paths, later ones win.'
              ) : (
                <span class="bad">“{shortened(invalid)}” is not KEY=PATH, such as role=/roles/web.</span>
              )
            }
            rows={3}
            maxLength={MAX_LIST_CHARACTERS}
            {...bind('keys')}
          />
          {(mayBoot || form.userData !== '') && (
            <Field
              label="user-data"
              placeholder="#cloud-config"
              hint="Optional. The boot file for cloud-init."
              rows={6}
              maxLength={MAX_FILE_CHARACTERS}
              {...bind('userData')}
            />
          )}
          {isKind(write.error, 'preconditionFailed') ? (
            <Notice tone="bad" title="A host with this name exists">
              <p>
                Choose another name, or <a href={LINKS.host(name)}>look at it</a>.
              </p>
            </Notice>
          ) : (
            <Failure error={write.error} />
          )}
        </div>
        <footer class="actions">
          <button type="button" onClick={() => leave(LINKS.hosts())}>
            Discard
          </button>
          <button type="submit" class="primary" disabled={!isComplete || write.isBusy}>
            Add the host
          </button>
        </footer>
      </form>
      <Card title="It will get">
        <div class="padded">
          {name === '' ? (
            <p class="muted">Enter a name to see its mapping and its rules.</p>
          ) : (
            <Differences of={grantDifferences(name, NO_GRANT, grant)} />
          )}
        </div>
      </Card>
    </div>
  );
}
