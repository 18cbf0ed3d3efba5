import { planProfile } from '../../../operator-shared/src/hosts/profile-changes.ts';
import type { BatchPlan } from '../../../operator-shared/src/previews.ts';
import type { Plan, PlanContext } from '../changes/review.tsx';
import { MAX_LIST_CHARACTERS } from '../parts/limits.ts';

/** The unsaved form of a profile. */
export interface ProfileDraft {
  readonly isNew: boolean;
  readonly name: string;
  /** Absent until the user changes it, like `merge`, so that a colleague's change stays. */
  readonly tenant?: string | undefined;
  readonly merge?: boolean | undefined;
  /** The tenant that the form showed when the user began to change it. */
  readonly shownTenant?: string | undefined;
}

export const PROFILES_FIELD = {
  label: 'Profiles',
  placeholder: 'base web',
  hint: 'Optional. The host gets the boot files of these profiles, and their data at /self/profile. Later profiles override earlier ones, and files of the host itself override all profiles.',
  limit: MAX_LIST_CHARACTERS,
};

/** Reads a profile for `planProfile`. Throws an error for the user if it is missing. */
export async function readExistingProfile(name: string, { client, signal }: PlanContext) {
  const state = await client.profiles.get(name, { signal });
  if (state.found) return { name, before: state.value, version: state.version };
  throw new Error(`Somebody has removed the profile ${name}. You can undo the removal on the History page`);
}

/** Plans to add a profile, or to change its settings. */
export async function planDraft(
  { isNew, name, tenant, merge, shownTenant }: ProfileDraft,
  context: PlanContext,
): Promise<Plan> {
  const wanted = { tenant, merge, takeData: context.takeData };
  if (!isNew) {
    const present = await readExistingProfile(name, context);
    const plan = planProfile(present, wanted);
    if (tenant === undefined || [shownTenant, tenant].includes(present.before.tenant ?? '')) return plan;
    return { ...plan, conflicts: ['Somebody else has changed the tenant meanwhile. Yours replaces theirs.'] };
  }
  const { found, version } = await context.client.profiles.get(name, { signal: context.signal });
  if (found) throw new Error('A profile with this name exists. Choose another name');
  return planProfile({ name, before: null, version }, wanted);
}

export async function planProfileRemoval(name: string, context: PlanContext): Promise<BatchPlan> {
  return planProfile(await readExistingProfile(name, context), null);
}
