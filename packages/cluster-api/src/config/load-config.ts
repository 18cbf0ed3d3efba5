import { hasInvitation, withoutTokens } from '../process/hidden-secrets.ts';
import { PACKAGE_VERSION } from '../process/program.ts';
import { checkTogether, type TrustSettings } from './derive-config.ts';
import { readConfigFile } from './file.ts';
import { type Flags, helpText, readFlags } from './flags.ts';
import { findLikelyMistakes } from './likely-mistakes.ts';
import type { NodeConfig } from './node-config.ts';
import { checkOriginal } from './original-metad.ts';
import { CONFIG_FLAG, SETTING_NAMES, SETTING_TABLE, SETTINGS, variableOf } from './settings.ts';
import { didYouMean, type GivenValue, type SettingsSource } from './source.ts';

/** The result of `loadConfig`: a valid configuration, or a text to print before the process exits. */
export type ConfigOutcome =
  | {
      readonly type: 'config';
      readonly config: NodeConfig;
      readonly warnings: readonly string[];
      /** `--check`: the process must only describe the node, and not start it. */
      readonly isCheck: boolean;
    }
  /** The process must print `output` and exit with `code`. Unless `code` is 0, `output` belongs on standard error. */
  | {
      readonly type: 'exit';
      readonly code: number;
      readonly output: string;
      /**
       * The tokens and authorities from those settings that are valid. A running node applies them even if other
       * settings are invalid; see `planReload`.
       */
      readonly trust?: TrustSettings;
    };

export const USAGE_EXIT_CODE = 2;

/**
 * Reads the flags, the METAD_ variables and the configuration file. Flags override variables, and variables override the
 * file. Reports all errors together.
 */
export function loadConfig(args: readonly string[], env: NodeJS.ProcessEnv): ConfigOutcome {
  const flags = readFlags(args);
  if (flags.help) return { type: 'exit', code: 0, output: helpText() };
  if (flags.version) return { type: 'exit', code: 0, output: `metad ${PACKAGE_VERSION}\n` };

  const sources = [flags, readEnvironment(env), ...fileSource(flags, env)];
  const given = firstOfEach(sources);
  const invitationErrors = removeInvitations(given);
  const parsed = SETTINGS.safeParse(rawSettings(given));
  const reports = [
    ...sources,
    checkOriginal(given, parsed.data?.network_listen ?? []),
    findLikelyMistakes(given),
  ];
  const errors = [...invitationErrors, ...reports.flatMap((report) => report.errors)];
  const warnings = reports.flatMap((report) => report.warnings);
  const issues = parsed.error?.issues ?? [];
  errors.push(...issues.map(({ path, message }) => describeInvalidValue(String(path[0]), given, message)));
  // Go on with the default in place of each invalid setting. A reload needs the tokens and authorities even if other
  // settings are invalid; see `trust`.
  for (const { path } of issues) given.delete(String(path[0]));
  const valid = parsed.data ?? SETTINGS.parse(rawSettings(given));
  const checked = checkTogether(valid, (name) => given.get(name)?.origin ?? 'default');
  // Report how settings conflict only if all are valid. Otherwise a message could be about a default that the operator
  // never chose.
  if (parsed.success && invitationErrors.length === 0) {
    warnings.push(...checked.warnings);
    errors.push(...checked.errors);
  }
  const { clusterTokens, manageTokens, neutronSecrets, tls } = checked.config;
  if (errors.length > 0)
    return {
      ...refusal(errors, warnings),
      trust: { clusterTokens, manageTokens, neutronSecrets, ca: tls.ca },
    };
  return { type: 'config', config: checked.config, warnings, isCheck: flags.check };
}

/** Returns the path of the configuration file, or '' if there is none. */
export function configFileOf(flags: Flags, env: NodeJS.ProcessEnv): string {
  return flags.configFile ?? env[variableOf(CONFIG_FLAG)] ?? '';
}

function fileSource(flags: Flags, env: NodeJS.ProcessEnv): SettingsSource[] {
  const file = configFileOf(flags, env);
  const origin = flags.configFile === null ? variableOf(CONFIG_FLAG) : `--${CONFIG_FLAG}`;
  return file === '' ? [] : [readConfigFile(file, origin)];
}

/** Merges the sources. For each setting, the first source that has a value wins. */
function firstOfEach(sources: readonly SettingsSource[]): Map<string, GivenValue> {
  return new Map(sources.toReversed().flatMap((source) => [...source.given]));
}

/**
 * Removes the settings whose value is an invitation, and returns an error for each. An invitation is a secret, so it
 * belongs in a file, and no message may quote it.
 */
function removeInvitations(given: Map<string, GivenValue>): string[] {
  const misplaced = [...given].filter(([, { value }]) => hasInvitation(JSON.stringify(value)));
  for (const [name] of misplaced) given.delete(name);
  return misplaced.map(
    ([name, { origin }]) =>
      `${name} (${origin}): the value is an invitation; save it in a file, and start with --invitation_file FILE`,
  );
}

function rawSettings(given: ReadonlyMap<string, GivenValue>): Record<string, unknown> {
  return Object.fromEntries(
    SETTING_TABLE.map(({ name, default: preset }) => [name, given.get(name)?.value ?? preset]),
  );
}

function describeInvalidValue(name: string, given: ReadonlyMap<string, GivenValue>, message: string): string {
  const { value, origin } = given.get(name) ?? { value: '', origin: 'default' };
  const isSecret = SETTING_TABLE.some((setting) => setting.name === name && setting.secret);
  return `${name} (${origin}): ${message}${isSecret ? '' : `, not ${JSON.stringify(value)}`}`;
}

/** Returns the exit for an invalid configuration. Its output includes the warnings, which may explain an error. */
export function refusal(
  errors: readonly string[],
  warnings: readonly string[],
): Extract<ConfigOutcome, { type: 'exit' }> {
  const head =
    errors.length === 1 ? 'the configuration has an error' : `the configuration has ${errors.length} errors`;
  const lines = errors.map((error) => `  ${error}\n`).join('');
  const warningLines = warnings.map((warning) => `metad: warning: ${warning}\n`).join('');
  const output = `${warningLines}metad: ${head}:\n${lines}For all settings, run metad --help.\n`;
  return { type: 'exit', code: USAGE_EXIT_CODE, output: withoutTokens(output) };
}

const PREFIX = 'METAD_';
/** Kubernetes and Docker set these variables for a service whose name begins with `metad`. */
const SERVICE_LINK =
  /^METAD_(?:\w+_)?(?:SERVICE_HOST|SERVICE_PORT(?:_\w+)?|PORT(?:_\d+_(?:TCP|UDP|SCTP)(?:_\w+)?)?)$/;

/**
 * Reads the METAD_ variables. Ignores empty ones. An unknown variable is only a warning, because a container image may
 * use the prefix for its own variables. However, a misspelled setting is an error: the node would run without its token,
 * or keep its data in the wrong place.
 */
export function readEnvironment(env: NodeJS.ProcessEnv): SettingsSource {
  const names = new Map(SETTING_NAMES.map((name) => [variableOf(name), name]));
  const given = new Map<string, GivenValue>();
  const errors: string[] = [];
  const warnings: string[] = [];
  for (const [variable, value] of Object.entries(env)) {
    if (!variable.startsWith(PREFIX) || variable === variableOf(CONFIG_FLAG) || value === undefined) continue;
    const name = names.get(variable);
    if (name !== undefined) {
      if (value !== '') given.set(name, { value, origin: variable });
    } else if (!SERVICE_LINK.test(variable)) {
      const written = variable.slice(PREFIX.length);
      const suggestion = didYouMean(written, [...SETTING_NAMES, CONFIG_FLAG], variableOf);
      // Short names such as UID and IP are one letter away from a setting, but are words of their own.
      (suggestion === '' || written.length <= 4 ? warnings : errors).push(
        `${variable}: unknown environment variable${suggestion}`,
      );
    }
  }
  return { given, errors, warnings };
}
