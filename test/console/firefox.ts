import type { Browser } from 'playwright-core';
import { isLong } from '../runner/effort.ts';
import { LONG_RUN, skipFor } from '../runner/skips.ts';
import { findProgram, LAUNCH_LIMIT_MS } from './chromium.ts';

const FIREFOX = findProgram('firefox-esr');

export const LONG_IN_FIREFOX = skipFor(
  isLong ? (FIREFOX === undefined ? 'firefox-esr is missing' : null) : LONG_RUN,
);

/** Debian's own Firefox, through WebDriver BiDi. It resolves no names, so it contacts no other hosts. */
export async function launchFirefox(): Promise<Browser> {
  if (FIREFOX === undefined) throw new Error('firefox-esr is not on the PATH');
  const { firefox } = await import('playwright-core');
  return firefox.launch({
    channel: 'moz-firefox',
    executablePath: FIREFOX,
    firefoxUserPrefs: { 'network.dns.disabled': true, 'network.proxy.type': 0 },
    timeout: LAUNCH_LIMIT_MS,
  });
}
