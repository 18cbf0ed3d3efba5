import type { MetadError, ProblemDetails, Remedy, Warned } from '@metad/metad-api/client';

// Words the API's errors and warnings for people. A node sends each with `ProblemDetails`: the cause, advice in terms
// of the HTTP API, and a code for the remedy. metadctl and the console replace that advice by their own.

/** A tool's own advice for each remedy code, such as the name of a flag. An empty text means no advice. */
export type RemedyTexts = { readonly [remedy in Remedy]?: string };

const FLAGS: RemedyTexts = {
  takeData: 'to allow that, pass --take-data',
  exposeTenant: 'to allow that, pass --expose',
};

/** For a grant that covers all hosts or all profiles. Only the refusal of such a grant has both this remedy and a `path`. */
const WIDE_GRANT_FLAGS: RemedyTexts = {
  ...FLAGS,
  exposeTenant:
    'to allow that, pass --expose, which covers all future tenants too; to hide other tenants instead, pass --no-expose, or give metadctl apply an empty entry in exposures.yaml',
};

/**
 * Returns the details of a MetadError, or null. It avoids `instanceof`, which would import the API client: most
 * commands of metadctl don't load that module.
 */
export function detailsOf(error: Error): ProblemDetails | null {
  return (error as Partial<MetadError>).details ?? null;
}

/** Whether a failed write may have been applied, or may still be. That includes a refusal after a lost response. */
export function mayHaveApplied(error: unknown): boolean {
  return error instanceof Error && (error as Partial<MetadError>).mayHaveApplied === true;
}

/** Returns the index of the refused operation of a batch. Null if the error is not about an operation. */
export function operationOf(error: Error): number | null {
  const position = detailsOf(error)?.position;
  return position?.list === 'do' ? position.index : null;
}

/**
 * Returns an error's message with the tool's own advice. It leaves out the position in the batch, which the user has
 * not seen.
 */
export function refusalText(error: Error, wordings?: RemedyTexts): string {
  const details = detailsOf(error);
  if (details === null) return error.message;
  return textOf(details, wordings ?? (details.path === undefined ? FLAGS : WIDE_GRANT_FLAGS));
}

/** Returns an error's message without the position of a refused operation. A failed condition keeps its position. */
export function withoutOperation(error: Error): string {
  const isReworded =
    operationOf(error) !== null || ['takeData', 'exposeTenant'].includes(detailsOf(error)?.remedy ?? '');
  return isReworded ? refusalText(error) : error.message;
}

export function warningTexts({ warnings = [], warningDetails }: Warned, wordings: RemedyTexts): string[] {
  return warnings.map((warning, i) => {
    const details = warningDetails?.[i];
    return details ? textOf(details, wordings) : warning;
  });
}

export function warningsExcept(
  { warnings = [], warningDetails }: Warned,
  isLeftOut: (details: ProblemDetails) => boolean,
): string[] {
  return warnings.filter((_, i) => {
    const details = warningDetails?.[i];
    return !details || !isLeftOut(details);
  });
}

export function textOf({ parameter, cause, advice, remedy }: ProblemDetails, wordings: RemedyTexts): string {
  const shownAdvice = (remedy && wordings[remedy]) ?? advice;
  return `${parameter === undefined ? '' : `${parameter}: `}${cause}${shownAdvice ? `; ${shownAdvice}` : ''}`;
}
