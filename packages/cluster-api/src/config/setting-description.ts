import { z } from 'zod';

export interface SettingDescription {
  /** The heading above this setting in `--help` and in docs/configuration.md. */
  readonly section: string;
  /** Stands for the value in `--help`. Null for a switch, which needs no value. */
  readonly placeholder: string | null;
  /** Written as in a flag. Null when there is no default value; then `help` says what happens without the setting. */
  readonly default: string | null;
  readonly help: string;
  /** Messages never show the value. */
  readonly secret?: true;
}

const descriptions = z.registry<SettingDescription>();

/** A setting without a default is null unless it is given. */
type Setting<Schema extends z.ZodType, Default> = Default extends null ? z.ZodNullable<Schema> : Schema;

/** Returns a function that declares a setting under this heading. */
export function section(section: string, more: Pick<SettingDescription, 'secret'> = {}) {
  return <Schema extends z.ZodType, Default extends string | null>(
    value: Schema,
    preset: Default,
    help: string,
  ) => {
    const schema = preset === null ? value.nullable() : value;
    descriptions.add(schema, {
      section,
      placeholder: value.description || null,
      default: preset,
      help,
      ...more,
    });
    return schema as Setting<Schema, Default>;
  };
}

export function descriptionOf(schema: z.ZodType): SettingDescription {
  const description = descriptions.get(schema);
  if (description === undefined) throw new Error('a setting has no description');
  return description;
}
