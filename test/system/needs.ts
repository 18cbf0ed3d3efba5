import { skipFor } from '../runner/skips.ts';
import { sh } from './shell.ts';

/** Options that skip a test or a suite unless these programs are on the PATH. */
export async function needs(...programs: readonly string[]): Promise<ReturnType<typeof skipFor>> {
  const missing = await sh(
    'for name; do command -v $name > /dev/null || echo -n "$name "; done',
    ...programs,
  );
  return skipFor(missing === '' ? null : `not on the PATH (see test/README.md): ${missing.trim()}`);
}
