import type { Command } from 'commander';

// Users see options with hyphens, and may type hyphens or underscores. The code declares options with underscores, because
// commander derives the property `dry_run` and the variable METADCTL_TOKEN_FILE from the declared name, and would treat
// `--no-merge` as the negation of `--merge`.

export function withHyphens(text: string): string {
  return text.replace(/--[\w-]+/g, (option) => option.replaceAll('_', '-'));
}

/** If a word is an option of the command, returns it as it is declared. Other words stay as the user typed them. */
export function asDeclared(command: Command, word: string): string {
  return word.replace(/^--[^=]+/, (typed) => {
    const declared = `--${typed.slice(2).replaceAll('-', '_')}`;
    return command.options.some(({ long }) => long === declared) ? declared : typed;
  });
}
