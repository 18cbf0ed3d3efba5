import type { MetadError, ProblemDetails, Remedy, Warned } from '@metad/metad-api/client';

/** A node advises programs. These are the same remedies in the terms of one interface. An empty text means no advice. */
export type Wordings = { readonly [remedy in Remedy]?: string };

/** Checks no class, because most commands of metadctl don't load the client. */
export function detailsOf(error: Error): ProblemDetails | null {
  return (error as Partial<MetadError>).details ?? null;
}

/** The index of the refused operation of a batch. */
export function operationOf(error: Error): number | null {
  const position = detailsOf(error)?.position;
  return position?.list === 'do' ? position.index : null;
}

/** The message without its position in a batch, which the user has not seen. */
export function refusalText(error: Error, wordings: Wordings = {}): string {
  const details = detailsOf(error);
  return details === null ? error.message : textOf(details, wordings);
}

/** Like `refusalText`, but the message of a condition keeps its position. */
export function withoutOperation(error: Error): string {
  return operationOf(error) === null ? error.message : refusalText(error);
}

export function warningTexts({ warnings = [], warningDetails }: Warned, wordings: Wordings): string[] {
  return warnings.map((warning, i) => {
    const details = warningDetails?.[i];
    return details ? textOf(details, wordings) : warning;
  });
}

/** The warnings whose details don't meet a condition. */
export function warningsExcept(
  { warnings = [], warningDetails }: Warned,
  isLeftOut: (details: ProblemDetails) => boolean,
): string[] {
  return warnings.filter((_, i) => {
    const details = warningDetails?.[i];
    return !details || !isLeftOut(details);
  });
}

export function textOf({ parameter, cause, advice, remedy }: ProblemDetails, wordings: Wordings): string {
  const own = (remedy && wordings[remedy]) ?? advice;
  return `${parameter === undefined ? '' : `${parameter}: `}${cause}${own ? `; ${own}` : ''}`;
}
