import type { Settings } from './settings.ts';

export interface Check {
  readonly settings: Settings;
  /** Where a setting was given: `--id`, `METAD_ID`, `metad.yaml:3` or `default`. */
  readonly originOf: (name: keyof Settings) => string;
  /** A setting with its origin, for messages: `id (--id)`. */
  readonly named: (name: keyof Settings) => string;
  readonly fail: (message: string) => void;
  readonly warn: (message: string) => void;
}
