import { recordDifferences } from '../../shared/differences.ts';
import type { BatchPlan } from '../../shared/previews.ts';
import { targetOf } from '../../shared/values.ts';
import type { PlanContext } from '../changes/review.tsx';

/** The unsaved form of a profile. */
export interface ProfileDraft {
  readonly isNew: boolean;
  readonly name: string;
  readonly tenant: string;
}

export const profileTargetOf = (name: string): string => targetOf('/v1/profiles', `/${name}`);

/** Reads a profile, with conditions that hold while it is unchanged. Throws an error for the user if it is missing. */
export async function readExistingProfile(name: string, { client, signal }: PlanContext) {
  const state = await client.profiles.get(name, { signal });
  if (!state.found)
    throw new Error(`Somebody has removed the profile ${name}. The history can bring it back`);
  const conditions = [{ tree: 'profile', path: `/${name}`, version: state.version }] as const;
  return { profile: state.value, conditions };
}

/** Plans to add a profile, or to change its tenant. */
export async function planProfile(
  { isNew, name, tenant }: ProfileDraft,
  context: PlanContext,
): Promise<BatchPlan> {
  if (isNew && (await context.client.profiles.get(name, { signal: context.signal })).found)
    throw new Error('A profile with this name exists. Choose another name');
  const before = isNew ? null : await readExistingProfile(name, context);
  return {
    differences: recordDifferences(`profile ${name}`, before && { tenant: before.profile.tenant }, {
      tenant,
    }),
    batch: {
      if: before?.conditions ?? [{ tree: 'profile', path: `/${name}`, absent: true }],
      do: [{ put: profileTargetOf(name), value: { tenant } }],
    },
  };
}

export async function planProfileRemoval(name: string, context: PlanContext): Promise<BatchPlan> {
  const { profile, conditions } = await readExistingProfile(name, context);
  return {
    differences: recordDifferences(`profile ${name}`, { tenant: profile.tenant, files: profile.files }, null),
    batch: { if: conditions, do: [{ delete: profileTargetOf(name) }] },
  };
}
