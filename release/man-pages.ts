import { buildProgram } from '../integrations/metadctl/src/program.ts';
import { loadConfig } from '../packages/cluster-api/src/config/load-config.ts';

// Makes the man pages from the programs' help, so that the two can't differ.

type Command = ReturnType<typeof buildProgram>;

/** Returns the roff text of each page, by its file name. Each command of metadctl has one, with its subcommands. */
export function manPages(version: string): Map<string, string> {
  const program = buildProgram({ print: () => undefined, interruption: () => AbortSignal.abort() });
  const commands = visibleIn(program);
  const pages = new Map<string, string>();
  const add = (
    name: string,
    section: number,
    summary: string,
    body: string,
    others: readonly string[],
  ): void => {
    const head = `.TH ${name.toUpperCase()} ${section} "" "metad ${version}"\n.ad l\n.nh\n.SH NAME\n${name} \\- ${escaped(summary)}`;
    const foot = `.SH SEE ALSO\n${others.join(',\n')}\n.PP\nThe manual is in /usr/lib/metad/docs.`;
    pages.set(`${name}.${section}`, `${head}\n${body}\n${foot}\n`);
  };
  const links = commands.map((command) => `metadctl-${command.name()}(1)`);
  add('metadctl', 1, program.description(), roffOf(helpOf(program), 'SH'), ['metad(8)', ...links]);
  for (const command of commands) {
    const parts = visibleIn(command).map(
      (one) => `.SH "metadctl ${command.name()} ${one.name()}"\n${roffOf(helpOf(one), 'SS')}`,
    );
    const body = [roffOf(helpOf(command), 'SH'), ...parts].join('\n');
    add(`metadctl-${command.name()}`, 1, command.description(), body, ['metadctl(1)']);
  }
  const server = loadConfig(['--help'], {});
  if (server.type !== 'exit') throw new Error('metad --help has no output');
  add('metad', 8, 'Run a node of the metadata service.', roffOf(server.output, 'SH'), ['metadctl(1)']);
  return pages;
}

function visibleIn(command: Command): Command[] {
  return command.createHelp().visibleCommands(command);
}

/** The help with its notes, and without line breaks in the descriptions. */
function helpOf(command: Command): string {
  let text = '';
  const writeOut = (part: string): void => {
    text += part;
  };
  command
    .configureOutput({ writeOut, getOutHelpWidth: () => 10_000, getOutHasColors: () => false })
    .outputHelp();
  return text;
}

/** A help has paragraphs of four kinds: the usage, a list below a heading, an indented example, and prose. */
export function roffOf(help: string, heading: 'SH' | 'SS'): string {
  const paragraphs = help.trim().split(/\n{2,}/);
  return paragraphs
    .map((paragraph) => {
      const [first = '', ...rest] = paragraph.split('\n');
      if (first.startsWith('Usage: '))
        return `.${heading} SYNOPSIS\n.nf\n${escaped(paragraph.replace(/^(Usage:)? +/gm, ''))}\n.fi\n.${heading} DESCRIPTION`;
      if (/^[A-Z][\w ]*:$/.test(first) && rest.length > 0)
        return `.${heading} ${first.slice(0, -1).toUpperCase()}\n${listOf(rest.join('\n'))}`;
      return /^ /m.test(paragraph) ? `.PP\n.nf\n${escaped(paragraph)}\n.fi` : `.PP\n${escaped(paragraph)}`;
    })
    .join('\n');
}

/** An item begins with two spaces. Its description follows after a gap, or on lines that are indented further. */
function listOf(text: string): string {
  return text
    .split(/\n(?= {2}\S)/)
    .map((item) => {
      const [term = '', ...description] = item.trim().split(/\s{2,}/);
      return `.TP\n\\fB${escaped(term)}\\fR\n${escaped(description.join(' '))}`;
    })
    .join('\n');
}

/** Keeps roff from reading the text as requests, and from changing the characters that a user would copy. */
function escaped(text: string): string {
  return text
    .replaceAll('\\', '\\e')
    .replaceAll('-', '\\-')
    .replaceAll("'", '\\(aq')
    .replaceAll('`', '\\(ga')
    .replaceAll('~', '\\(ti')
    .replace(/^\./gm, '\\&.')
    .replace(
      /[^\0-\x7f]/gu,
      (one) => `\\[u${one.codePointAt(0)?.toString(16).toUpperCase().padStart(4, '0')}]`,
    );
}
