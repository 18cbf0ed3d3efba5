import type { ManagedNetwork, NetworkSettings } from '@metad/metad-api/client';
import {
  MAX_COUNT,
  NETWORK_SETTINGS,
  type NetworkSetting,
} from '@metad/metad-api/internal/vm/network-settings';
import { networkDifferences } from '../../../operator-shared/src/differences.ts';
import { FormCard } from '../changes/form-card.tsx';
import type { Plan, PlanContext } from '../changes/review.tsx';
import { Check, Switch } from '../parts/controls.tsx';
import { Field, wordsIn } from '../parts/fields.tsx';
import { MAX_LIST_CHARACTERS, MAX_NAME_CHARACTERS } from '../parts/limits.ts';
import { shortened } from '../parts/text.tsx';

/** Whether the network's guests need session tokens. `default` stands for no setting. */
const SESSION_MODES = ['default', 'off', 'reported', 'required'] as const;
const MAX_NUMBER_CHARACTERS = 16;

/** The text of each setting. It is empty for a setting that is unset or off. */
type Form = Readonly<Record<keyof NetworkSettings, string>>;

export interface NetworkDraft extends Form {
  readonly name: string;
  readonly isNew: boolean;
  /** The form when the user began. Only the settings that differ are written. */
  readonly base: Form;
}

export function networkDraft(network: ManagedNetwork): NetworkDraft {
  const textOf = (value: unknown) => (value === false ? '' : [value].flat().join(' '));
  const base = Object.fromEntries(NETWORK_SETTINGS.map(([name]) => [name, textOf(network[name])])) as Form;
  return { name: network.name, isNew: network.name === '', base, ...base };
}

const numberIn = (text: string) => (text.trim() === '' ? null : Number(text));

const PARSERS = {
  proxies: wordsIn,
  profiles: wordsIn,
  count: numberIn,
  seconds: numberIn,
  session: (text: string) => text || null,
  switch: Boolean,
  text: (text: string) => text.trim(),
};

function changesIn(draft: NetworkDraft): NetworkSettings {
  const changed = NETWORK_SETTINGS.filter(([name]) => draft[name] !== draft.base[name]);
  return Object.fromEntries(changed.map(([name, { type }]) => [name, PARSERS[type](draft[name])]));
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
    conflicts:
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

/** The form for the settings of a new or an existing network. */
export function NetworkEditor({
  draft,
  onChange,
}: {
  readonly draft: NetworkDraft;
  readonly onChange: (draft: NetworkDraft | null) => void;
}) {
  const name = draft.name.trim();
  const setter = (part: keyof Form | 'name') => (text: string) => onChange({ ...draft, [part]: text });
  const controls = NETWORK_SETTINGS.map(([part, setting]) => controlOf(setting, draft[part], setter(part)));
  return (
    <FormCard
      title={draft.isNew ? 'Add a network' : `Settings of ${name}`}
      isChanged={Object.keys(changesIn(draft)).length > 0 || (draft.isNew && name !== '')}
      isComplete={name !== ''}
      review={{
        title: `Save the settings of ${shortened(name)}?`,
        words: ['Save', 'Saved the network'],
        plan: (context) => planNetwork(name, draft, context),
        onDone: () => onChange(null),
      }}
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
      <div class="columns even">{controls.filter(({ type }) => type === Field)}</div>
      {controls.filter(({ type }) => type !== Field)}
    </FormCard>
  );
}

function controlOf(setting: NetworkSetting, text: string, set: (text: string) => void) {
  const { type, heading, label = heading, hint } = setting;
  if (type === 'switch')
    return <Check label={label} checked={text !== ''} onChange={(on) => set(on ? 'true' : '')} />;
  if (type === 'session') {
    const choose = (mode: string) => set(mode === 'default' ? '' : mode);
    return (
      <div class="row">
        {label}
        <Switch label={label} options={SESSION_MODES} value={text || 'default'} onChange={choose} />
      </div>
    );
  }
  const field = { label, hint, value: text, onInput: set };
  if (type === 'text') return <Field {...field} limit={MAX_NAME_CHARACTERS} />;
  if (type === 'proxies' || type === 'profiles') return <Field {...field} limit={MAX_LIST_CHARACTERS} />;
  return <Field {...field} limit={MAX_NUMBER_CHARACTERS} fault={findNumberFault(type, text.trim())} />;
}

function findNumberFault(type: 'seconds' | 'count', text: string): string | null {
  if (text === '') return null;
  if (type === 'seconds')
    return /^\d+(\.\d+)?$/.test(text) ? null : 'Enter a number of seconds, or leave the field empty.';
  const isValid = /^\d+$/.test(text) && Number(text) >= 1 && Number(text) <= MAX_COUNT;
  return isValid ? null : `Enter a whole number from 1 to ${MAX_COUNT}, or leave the field empty.`;
}
