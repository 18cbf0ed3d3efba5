import { type Rule, VERSION } from './checks.ts';

/** The steps at which a guest can fail to apply a response. */
export const CLAIM_STEPS = ['render', 'check', 'install', 'reload'] as const;
export type ClaimStep = (typeof CLAIM_STEPS)[number];

/**
 * A guest's statement that it has applied the response that it got for one path, or has failed to at some step. The number
 * is the version of that response.
 */
export type Claim = { readonly applied: number } | { readonly failed: number; readonly step: ClaimStep };

export const CLAIM: Rule = [
  '{ applied: VERSION } or { failed: VERSION, step }',
  (claim) => {
    const { applied, failed, step } = Object(claim);
    return !claim || VERSION[1](applied ?? (CLAIM_STEPS.includes(step) && failed));
  },
];

export function claimedVersion(claim: Claim): number {
  return 'applied' in claim ? claim.applied : claim.failed;
}

/** Returns the query parameters that send a claim. `version` may be another version at which the response was the same. */
export function claimQuery(claim: Claim, version = claimedVersion(claim)): Claim {
  return 'applied' in claim ? { applied: version } : { failed: version, step: claim.step };
}
