import type { WireReader } from '@metad/kv-store/internal';
import type { SurveyOutcome } from '@metad/metad-api/internal';

// A node asks a member about its request log. Only releases that know `SURVEYS_LEVEL` get these frames.

export function silent(reason: string): SurveyOutcome {
  return { type: 'silent', reason };
}

/** A node that can't answer sends an empty text, and no reason: that of an invited learner could be any text. */
export function writeSurveyOutcome(outcome: SurveyOutcome): string {
  return outcome.type === 'answered' ? outcome.text : '';
}

export function readSurveyOutcome(reader: WireReader): SurveyOutcome {
  const text = reader.string();
  return text === '' ? silent('it is not serving') : { type: 'answered', text };
}
