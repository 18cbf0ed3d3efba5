import type { Settings } from './settings.ts';

/**
 * The context of each function that checks settings or reads the files that they name. Such a function reports its
 * problems through `fail` and `warn` and continues, so that the operator sees all errors at once.
 */
export interface SettingsCheck {
  readonly settings: Settings;
  /** Where a setting was given: `--id`, `METAD_ID`, `metad.yaml:3` or `default`. */
  readonly originOf: (name: keyof Settings) => string;
  /** A setting with its origin, for messages: `id (--id)`. */
  readonly withOrigin: (name: keyof Settings) => string;
  /** Records an error, which keeps the node from starting. Does not throw. */
  readonly fail: (message: string) => void;
  /** Records a warning for the log. */
  readonly warn: (message: string) => void;
}
