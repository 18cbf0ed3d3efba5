import { existsSync } from 'node:fs';
import { delimiter, join } from 'node:path';
import type { Browser } from 'playwright-core';
import { skipFor } from '../runner/skips.ts';

/** The browser on the PATH, or undefined. Nothing is downloaded. */
export function findProgram(name: string): string | undefined {
  return (process.env.PATH ?? '')
    .split(delimiter)
    .map((folder) => join(folder, name))
    .find(existsSync);
}

export const CHROMIUM = findProgram('chromium');

export const NEEDS_CHROMIUM = skipFor(CHROMIUM === undefined ? 'chromium is missing' : null);

export const LAUNCH_LIMIT_MS = 150_000;

/** Without these, the browser would contact other hosts. */
const QUIET = [
  '--disable-gpu',
  '--disable-quic',
  '--no-first-run',
  '--disable-background-networking',
  '--disable-component-update',
  '--disable-sync',
];

export async function launchChromium(): Promise<Browser> {
  if (CHROMIUM === undefined) throw new Error('chromium is not on the PATH');
  // Loading it takes a moment, which runs without a browser can save.
  const { chromium } = await import('playwright-core');
  return chromium.launch({ executablePath: CHROMIUM, args: QUIET, timeout: LAUNCH_LIMIT_MS });
}
