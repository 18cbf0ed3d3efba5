import type { Remedy, Warned } from '@metad/metad-api/client';
import { HOST_MEMBERS } from '@metad/metad-api/internal/vm/host-members';
import { NETWORK_SETTINGS } from '@metad/metad-api/internal/vm/network-settings';
import type { Difference } from '../../../operator-shared/src/differences.ts';
import {
  detailsOf,
  type RemedyTexts,
  textOf,
  warningTexts,
} from '../../../operator-shared/src/error-texts.ts';

// The console's own words for what the API says.

/** Replaces the API's advice, which refers to HTTP parameters, by advice in terms of the console. */
const REMEDIES: RemedyTexts = {
  takeOver: 'remove the address from its current owner first, or take it over',
  takeData: 'choose below whether to hand the data over',
  exposeTenant: 'choose below whether to allow that',
  overwrite: 'choose below whether to overwrite the later change',
  expose: 'check those later changes, then choose below whether to restore the data',
  readHistory: '',
  useRange: 'you can add a range on the Networks page',
  sessionOff: 'turn its session tokens off',
};

export const EXPOSE_LABEL = 'Allow this access to the data of another tenant';

/**
 * Messages leave out the names of these parameters: the user has typed their values into a field, and never saw the
 * names.
 */
const TYPED_PARAMETERS = new Set(['ip', 'search', 'prefix', 'text']);

/** The fields of records that the console's pages call by another name than the API. */
const FIELD_LABELS = new Map<string, string>([
  ...HOST_MEMBERS.map(([name, { heading }]) => [name, heading.toLowerCase()] as const),
  ['macs', 'MAC addresses'],
  ['enrolled', 'enrolled VM'],
  ['removeAfter', 'removal after'],
  ['uses', 'learners'],
  ...NETWORK_SETTINGS.map(([name, { term, heading }]) => [name, term ?? heading.toLowerCase()] as const),
]);

export function errorText(error: unknown): string {
  if (!(error instanceof Error)) return String(error);
  const details = detailsOf(error);
  if (details === null) return withFormLabel(error.message);
  const { parameter = '', ...withoutParameter } = details;
  return withFormLabel(textOf(TYPED_PARAMETERS.has(parameter) ? withoutParameter : details, REMEDIES));
}

/** Whether a refusal offers this remedy. */
export function hasRemedy(error: unknown, remedy: Remedy): boolean {
  return error instanceof Error && detailsOf(error)?.remedy === remedy;
}

/** Rewords `invalid json: "maxLag": expected null, or …` for a user who has filled in a form, and never saw the JSON. */
function withFormLabel(message: string): string {
  const [, name = '', index, cause] = /^invalid json: "?(\w+)"?(?:\[(\d+)\])?: (.*)$/s.exec(message) ?? [];
  if (cause === undefined) return message;
  const label = (FIELD_LABELS.get(name) ?? name).replace(/^./, (first) => first.toUpperCase());
  const item = index === undefined ? '' : `, item ${Number(index) + 1}`;
  return `${label}${item}: ${cause.replace(/null, or |, or null/, '')}`;
}

/** The warnings of a preview or of a write. */
export function warningsIn(result: Warned | null | undefined): string[] {
  return warningTexts(result ?? {}, REMEDIES);
}

export function labelOf({ place, member }: Difference): string {
  return member === undefined ? place : `${FIELD_LABELS.get(member.name) ?? member.name} of ${member.record}`;
}
