import type { ManagedNetwork, NetworkSettings } from '@metad/metad-api/client';
import { networkDifferences } from '../../shared/differences.ts';
import { FormCard } from '../changes/form-card.tsx';
import { type Plan, type PlanContext, Review } from '../changes/review.tsx';
import { Check, Switch } from '../parts/controls.tsx';
import { Field, wordsIn } from '../parts/fields.tsx';
import { MAX_LIST_CHARACTERS, MAX_NAME_CHARACTERS } from '../parts/limits.ts';
import { shortened } from '../parts/text.tsx';

/** Whether the network's guests need session tokens. `default` stands for no setting. */
const SESSION_MODES = ['default', 'off', 'reported', 'required'] as const;
const MAX_NUMBER_CHARACTERS = 16;

interface Form {
  readonly proxies: string;
  readonly maxLag: string;
  readonly session: (typeof SESSION_MODES)[number];
  readonly neutron: boolean;
  readonly reports: boolean;
  readonly holdUnregistered: boolean;
}

export interface NetworkDraft extends Form {
  readonly name: string;
  readonly isNew: boolean;
  /** The form when the user began. Only the settings that differ are written. */
  readonly base: Form;
}

export function networkDraft({
  name,
  proxies = [],
  maxLag,
  session,
  neutron = false,
  reports = false,
  holdUnregistered = false,
}: ManagedNetwork): NetworkDraft {
  const base = {
    proxies: proxies.join(' '),
    maxLag: String(maxLag ?? ''),
    session: session ?? 'default',
    neutron,
    reports,
    holdUnregistered,
  } as const;
  return { name, isNew: name === '', base, ...base };
}

/** Returns only the settings that the user has changed. */
function changesIn(draft: NetworkDraft): NetworkSettings {
  const { base, proxies, maxLag, session, neutron, reports, holdUnregistered } = draft;
  return {
    ...(proxies !== base.proxies && { proxies: wordsIn(proxies) }),
    ...(maxLag !== base.maxLag && { maxLag: maxLag.trim() === '' ? null : Number(maxLag) }),
    ...(session !== base.session && { session: session === 'default' ? null : session }),
    ...(neutron !== base.neutron && { neutron }),
    ...(reports !== base.reports && { reports }),
    ...(holdUnregistered !== base.holdUnregistered && { holdUnregistered }),
  };
}

/** Whether a colleague has changed one of the user's settings in another way since the user began. */
function overridesColleague(draft: NetworkDraft, present: ManagedNetwork): boolean {
  const theirs = changesIn({ ...networkDraft(present), base: draft.base });
  return Object.entries(changesIn(draft)).some(
    ([setting, mine]) => setting in theirs && String(Reflect.get(theirs, setting)) !== String(mine),
  );
}

/** Plans to change the settings of a network, like `metadctl network set`. A null `draft` removes the settings. */
export async function planNetwork(
  name: string,
  draft: NetworkDraft | null,
  { client, signal }: PlanContext,
): Promise<Plan> {
  const state = await client.networks.get(name, { signal });
  // The form of a new network shows the defaults, so it would mislead about a network that has other settings.
  if (state.found && draft?.isNew) throw new Error('This network has settings already. Edit them instead');
  const network = state.found ? state.value : { name };
  const { name: _, ...present } = network;
  const after = draft && { ...present, ...changesIn(draft) };
  const onlyIf = state.found ? { version: state.version } : 'absent';
  return {
    differences: networkDifferences(name, state.found ? present : null, after),
    warnings:
      draft && overridesColleague(draft, network)
        ? ['Somebody else has changed the same settings meanwhile. Yours replace theirs.']
        : [],
    preview: (options) => client.dryRun.network(name, after, { ...options, onlyIf }),
    send: (options) =>
      after === null
        ? client.networks.delete(name, { ...options, onlyIf })
        : client.networks.put(name, after, { ...options, onlyIf }),
  };
}

/**
 * The form for the settings of a new or an existing network. A network is a named address space: `10.0.0.5@red` and
 * `10.0.0.5@blue` are two clients.
 */
export function NetworkEditor({
  draft,
  onChange,
}: {
  readonly draft: NetworkDraft;
  readonly onChange: (draft: NetworkDraft | null) => void;
}) {
  const name = draft.name.trim();
  const setter =
    <Part extends keyof NetworkDraft>(part: Part) =>
    (value: NetworkDraft[Part]) =>
      onChange({ ...draft, [part]: value });
  const review = (close: () => void) => (
    <Review
      title={`Save the settings of ${shortened(name)}?`}
      words={['Save', 'Saved the network']}
      plan={(context) => planNetwork(name, draft, context)}
      onDone={() => onChange(null)}
      onClose={close}
    />
  );
  return (
    <FormCard
      title={draft.isNew ? 'Add a network' : `Settings of ${name}`}
      isChanged={Object.keys(changesIn(draft)).length > 0 || (draft.isNew && name !== '')}
      isComplete={name !== ''}
      review={review}
      onDiscard={() => onChange(null)}
    >
      {draft.isNew && (
        <Field
          label="Name"
          placeholder="red"
          limit={MAX_NAME_CHARACTERS}
          value={draft.name}
          onInput={setter('name')}
        />
      )}
      <div class="columns even">
        <Field
          label="Proxies"
          hint="The addresses and ranges that may name this network in X-Metad-Network."
          limit={MAX_LIST_CHARACTERS}
          value={draft.proxies}
          onInput={setter('proxies')}
        />
        <Field
          label="Maximum lag"
          hint="Seconds that a node may be behind and still serve it. Empty: no limit."
          fault={
            /^\s*(\d+(\.\d+)?)?\s*$/.test(draft.maxLag) ? null : 'Enter a number of seconds, or nothing.'
          }
          limit={MAX_NUMBER_CHARACTERS}
          value={draft.maxLag}
          onInput={setter('maxLag')}
        />
      </div>
      <div class="row">
        Session tokens
        <Switch
          label="Session tokens"
          options={SESSION_MODES}
          value={draft.session}
          onChange={setter('session')}
        />
      </div>
      <Check
        label="Its hosts may report their boot and password"
        checked={draft.reports}
        onChange={setter('reports')}
      />
      <Check
        label="A guest without a host waits for its boot files"
        checked={draft.holdUnregistered}
        onChange={setter('holdUnregistered')}
      />
      <Check
        label="OpenStack's proxy may ask for its hosts"
        checked={draft.neutron}
        onChange={setter('neutron')}
      />
    </FormCard>
  );
}
