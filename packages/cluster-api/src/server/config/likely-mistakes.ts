import { resolve } from 'node:path';
import { absolutePath } from '../../common/values/values.ts';
import { SETTING_TABLE } from './settings.ts';
import type { GivenValue } from './source.ts';

/** From this number on, a size without a unit is most likely meant as bytes. */
const PLAUSIBLE_BYTES = 1024 * 1024;

/** Returns a warning for each time or size without a unit: `30` is 30 ms, where most people mean seconds. */
export function describeMissingUnits(given: ReadonlyMap<string, GivenValue>): string[] {
  return SETTING_TABLE.flatMap(({ name, placeholder, default: preset }) => {
    const { value, origin } = given.get(name) ?? {};
    if (typeof value !== 'string' || !/^\d{1,12}$/.test(value) || Number(value) === 0) return [];
    const head = `${name} (${origin}): ${value} has no unit, so it means ${value}`;
    if (placeholder === '<time>') return `${head} milliseconds; write ${value}ms or ${value}s`;
    if (placeholder !== '<size>' || Number(value) >= PLAUSIBLE_BYTES) return [];
    return `${head} bytes; write ${value}B, or use KiB, MiB or GiB (the default is ${preset})`;
  });
}

/**
 * Returns a warning for each path with `~` or `$NAME` that a shell would have expanded, but that metad uses literally.
 */
export function describeLiteralPaths(given: ReadonlyMap<string, GivenValue>): string[] {
  return SETTING_TABLE.flatMap(({ name, placeholder }) => {
    const { value, origin } = given.get(name) ?? {};
    if (placeholder !== '<path>' || typeof value !== 'string' || !/^~|\$[{A-Z]/.test(value)) return [];
    if (absolutePath(value) !== resolve(value)) return [];
    return `${name} (${origin}): ${value} is not expanded, so it means ${resolve(value)}; write the full path`;
  });
}
