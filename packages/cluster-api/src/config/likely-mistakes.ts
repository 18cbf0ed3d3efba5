import { existsSync } from 'node:fs';
import { resolve } from 'node:path';
import { absolutePath } from '../user-input/values.ts';
import { SETTING_TABLE } from './settings.ts';
import type { GivenValue, SettingsSource } from './source.ts';

/** From this number on, a size without a unit is most likely meant as bytes. */
const PLAUSIBLE_BYTES = 1024 * 1024;

/**
 * Reports valid values that probably mean something other than intended: `30` is 30 ms, and `$HOME/data` is below the
 * working directory. Such a path is an error, because the data would not be on the intended disk.
 */
export function findLikelyMistakes(given: ReadonlyMap<string, GivenValue>): Omit<SettingsSource, 'given'> {
  const errors: string[] = [];
  const warnings: string[] = [];
  for (const { name, placeholder, default: preset } of SETTING_TABLE) {
    const { value, origin } = given.get(name) ?? {};
    if (typeof value !== 'string') continue;
    const head = `${name} (${origin}): ${value}`;
    const hasNoUnit = /^\d{1,12}$/.test(value) && Number(value) > 0;
    if (hasNoUnit && placeholder === '<time>')
      warnings.push(`${head} has no unit, so it means ${value} milliseconds; write ${value}ms or ${value}s`);
    if (hasNoUnit && placeholder === '<size>' && Number(value) < PLAUSIBLE_BYTES)
      warnings.push(
        `${head} has no unit, so it means ${value} bytes; write ${value}B, or use KiB, MiB or GiB (the default is ${preset})`,
      );
    // If the literal path exists, the node has used it before, and it may hold the only copy of the data.
    if (placeholder === '<path>' && /^~|\$[{A-Z]/.test(value) && absolutePath(value) === resolve(value))
      (existsSync(value) ? warnings : errors).push(
        `${head} is not expanded, so it means ${resolve(value)}; write the full path`,
      );
  }
  return { errors, warnings };
}
