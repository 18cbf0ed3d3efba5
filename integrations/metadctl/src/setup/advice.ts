import { shellWord } from '../../../operator-shared/src/text.ts';
import { CommandError } from '../framework/command-error.ts';
import { withHyphens } from '../framework/option-spelling.ts';

// Advice must run as it is printed, and on the same cluster. Nodes and planners write it without knowing the operator's flags,
// so these are added on the way out.

type Flags = Readonly<Record<string, string | undefined>>;

const WITH_KEYS = /metadctl (init --add|cluster (?!command)[a-z-]+)/g;
const WITH_CONNECTION = /metadctl (status|backup(?= FILE)|(check|member|invitation|gateway) [a-z-]+)/g;

/** Adds `keys` to the commands in a text that use the key directory, and `connection` to the others. */
export function withFlags(text: string, keys: Flags, connection: Flags = {}): string {
  const adding = (flags: Flags) => (command: string) =>
    Object.entries(flags).reduce(
      (all, [name, value]) => (value ? `${all} ${withHyphens(`--${name}`)} ${shellWord(value)}` : all),
      command,
    );
  return text.replace(WITH_KEYS, adding(keys)).replace(WITH_CONNECTION, adding(connection));
}

export function rethrowWith(reword: (text: string) => string): (error: unknown) => never {
  return (error) => {
    throw error instanceof CommandError ? new CommandError(reword(error.message), error.exitCode) : error;
  };
}
