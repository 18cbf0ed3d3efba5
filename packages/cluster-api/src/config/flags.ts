import { Command, CommanderError, Option } from 'commander';
import { MAY_BE_EMPTY, ORIGINAL_NAMES, ORIGINAL_SWITCHES } from './original-metad.ts';
import { CONFIG_FLAG, SETTING_NAMES, SETTING_TABLE } from './settings.ts';
import { didYouMean, type GivenValue, type SettingsSource } from './source.ts';

export interface Flags extends SettingsSource {
  readonly configFile: string | null;
  readonly help: boolean;
  readonly version: boolean;
  readonly check: boolean;
}

/**
 * Reads the command line. Hyphens in flags mean the same as underscores. A setting may be given only once, unless it is
 * in `REPEATABLE_FLAGS`.
 */
export function readFlags(args: readonly string[]): Flags {
  const values = new Map<string, string[]>();
  const command = buildCommand((name, value) => {
    values.getOrInsert(name, []).push(value);
  });
  const errors: string[] = [];
  try {
    const { operands, unknown } = command.parseOptions(withTwoDashes(args, command));
    errors.push(...describeUnknownWords([...operands, ...unknown]));
  } catch (error) {
    if (!(error instanceof CommanderError)) throw error;
    errors.push(error.message.replace(/^error: /, ''));
  }
  const configFiles = values.get(CONFIG_FLAG) ?? [];
  if (configFiles.length > 1) errors.push(`--${CONFIG_FLAG}: given more than once`);
  return {
    given: givenFrom(values, errors),
    errors,
    warnings: [],
    configFile: configFiles.at(-1) ?? null,
    help: values.has('help'),
    version: values.has('version'),
    check: values.has('check'),
  };
}

/**
 * Rewrites `-name` to `--name`. Go programs such as the original Metad, which this program replaces, accept both forms.
 */
function withTwoDashes(args: readonly string[], { options }: Command): string[] {
  let isValueOfFlag = false;
  return args.map((word) => {
    const [flag] = word.split('=', 1);
    const option = isValueOfFlag
      ? undefined
      : options.find(({ long }) => long === flag || long === `-${flag}`);
    isValueOfFlag = option?.required === true && flag === word;
    return option === undefined || option.long === flag ? word : `-${word}`;
  });
}

/** The output of `metad --help`. */
export function helpText(): string {
  return buildCommand(() => undefined).helpInformation() + HELP_FOOTER;
}

const REPEATABLE_FLAGS: ReadonlySet<string> = new Set([
  'join',
  'trusted_proxies',
  'allowed_hosts',
  'allowed_origins',
  'network_listen',
  'initial_cluster',
  'nodes',
]);

function givenFrom(
  values: ReadonlyMap<string, readonly string[]>,
  errors: string[],
): Map<string, GivenValue> {
  const given = new Map<string, GivenValue>();
  for (const name of [...SETTING_NAMES, ...ORIGINAL_NAMES]) {
    const written = values.get(name);
    if (written === undefined || (written.join() === '' && MAY_BE_EMPTY.includes(name))) continue;
    const isList = REPEATABLE_FLAGS.has(name);
    if (written.length > 1 && !isList) errors.push(`--${name}: given more than once`);
    given.set(name, { value: isList ? written.join(',') : (written.at(-1) ?? ''), origin: `--${name}` });
  }
  return given;
}

function buildCommand(onFlag: (name: string, value: string) => void): Command {
  const command = new Command('metad')
    .description('Run a node of metad, a highly available metadata service.')
    .usage('[flags]')
    .helpOption(false)
    .allowUnknownOption()
    .exitOverride()
    .configureOutput({ writeErr: () => undefined });
  const add = (flags: string, name: string, help: string, section: string) => {
    command.addOption(new Option(flags, help).helpGroup(`${section}:`));
    command.on(`option:${name}`, (value: string | null) =>
      onFlag(name.replaceAll('-', '_'), value ?? 'true'),
    );
    if (!name.includes('_')) return;
    const hyphens = name.replaceAll('_', '-');
    command.addOption(new Option(flags.replace(name, hyphens)).hideHelp());
    command.on(`option:${hyphens}`, (value: string | null) => onFlag(name, value ?? 'true'));
  };
  add('-h, --help', 'help', 'Show this help', 'General');
  add('-V, --version', 'version', 'Show the version', 'General');
  add('--check', 'check', 'Validate the settings, show how the node would start, and exit', 'General');
  add('--config <file>', CONFIG_FLAG, 'YAML file with settings (also METAD_CONFIG)', 'General');
  for (const { name, placeholder, default: preset, help, section } of SETTING_TABLE) {
    const shown = preset === null || placeholder === null ? help : `${help} (default: ${preset})`;
    add(`--${name} ${placeholder ?? '[true|false]'}`, name, shown, section);
  }
  for (const name of ORIGINAL_NAMES) {
    command.addOption(
      new Option(`--${name} ${ORIGINAL_SWITCHES.includes(name) ? '[value]' : '<value>'}`).hideHelp(),
    );
    command.on(`option:${name}`, (value: string | null) => onFlag(name, value ?? 'true'));
  }
  return command;
}

const HELP_FOOTER = `
Each setting can also be an environment variable (METAD_DATA_DIR), or a key in
the --config file (data_dir). Flags override variables, and variables override
the file. Hyphens in flags mean the same as underscores.

Units of time are ms, s, m and h (default: ms).
Units of size are KiB, MiB, GiB, kB, MB and GB (default: bytes).
`;

function describeUnknownWords(words: readonly string[]): string[] {
  const errors: string[] = [];
  const known = [...SETTING_NAMES, CONFIG_FLAG, 'help', 'version', 'check'];
  let afterUnknownFlag = false;
  for (const word of words) {
    if (word.startsWith('-') && word !== '-') {
      const [flag = word] = word.split('=', 1);
      errors.push(
        `${flag}: unknown flag${didYouMean(flag.replace(/^-+/, ''), known, (name) => `--${name}`)}`,
      );
      afterUnknownFlag = !word.includes('=');
      continue;
    }
    // The word after an unknown flag is most likely its value.
    if (!afterUnknownFlag) errors.push(`${word}: unexpected argument; write settings as --NAME VALUE`);
    afterUnknownFlag = false;
  }
  return errors;
}
