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

type Describe = <Schema extends z.ZodType>(
  schema: Schema,
  placeholder: string | null,
  defaultValue: string | null,
  help: string,
) => Schema;

/** Returns a function that registers the description of a setting under this heading, and returns its schema. */
export function section(section: string): Describe {
  return (schema, placeholder, defaultValue, help) => {
    descriptions.add(schema, { section, placeholder, default: defaultValue, help });
    return schema;
  };
}

/** Wraps the function of a section, so that it also marks its setting as secret. */
export function secret(describe: Describe): Describe {
  return (schema, ...rest) => {
    describe(schema, ...rest);
    descriptions.add(schema, { ...descriptionOf(schema), secret: true });
    return schema;
  };
}

export function descriptionOf(schema: z.ZodType): SettingDescription {
  const description = descriptions.get(schema);
  if (description === undefined) throw new Error('a setting has no description');
  return description;
}
