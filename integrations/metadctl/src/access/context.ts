import { resolve } from 'node:path';
import { Command } from 'commander';
import { conflict } from '../framework/command-error.ts';
import { type Context, ContextFile } from '../framework/context-file.ts';
import {
  addConnectionOptions,
  type ConnectionFlags,
  connectionOf,
  outputOption,
  type ProgramOptions,
} from '../framework/manage-command.ts';
import { formatDocument, formatTable, type OutputForm } from '../framework/output.ts';

export function contextCommand({ print }: ProgramOptions): Command {
  const context = new Command('context').description(
    'Manage contexts (saved cluster connections), and choose the one to use.',
  );
  context.addHelpText('after', NOTES);

  addConnectionOptions(
    context.command('add').description('Save the options for connecting to a cluster as a named context.'),
  )
    .argument('<name>', 'Name of the new context')
    .option('--force', 'Replace the context if it exists')
    .action(async (name: string, { force, ...flags }: ConnectionFlags & { force?: true }) => {
      const file = new ContextFile();
      if (file.contexts.has(name) && force !== true)
        throw conflict(`there is already a context ${name}; replace it with --force`);
      // Finds missing files and invalid addresses now, not at the first use.
      connectionOf(flags);
      await file.set(name, withAbsolutePaths(flags));
      print(`saved the context ${name} in ${file.path}`);
      if (file.current !== name) print(`To use it, run: metadctl context use ${name}`);
    });

  context
    .command('use')
    .description('Choose the context (saved connection) that later commands use by default.')
    .argument('<context>', 'Name of the context, as shown by metadctl context list')
    .action(async (name: string) => {
      const file = new ContextFile();
      const { endpoints } = file.get(name);
      await file.use(name);
      print(`metadctl now uses ${name}: ${endpoints}`);
    });

  context
    .command('list')
    .description('List the contexts (saved connections). An asterisk marks the current context.')
    .addOption(outputOption())
    .action(({ output }: { output: OutputForm }) => {
      const { contexts, current } = new ContextFile();
      const used = process.env.METADCTL_CONTEXT || current;
      const text = {
        table: () => formatTable([HEADINGS, ...[...contexts].map(([name, one]) => rowOf(name, one, used))]),
        value: () => [...contexts.keys()].join('\n'),
      };
      print(formatDocument(Object.fromEntries(contexts), output, text));
    });

  context
    .command('remove')
    .description(
      'Remove a context (saved connection). The cluster and the token and certificate files are not affected.',
    )
    .argument('<context>', 'Name of the context, as shown by metadctl context list')
    .action(async (name: string) => {
      const file = new ContextFile();
      file.get(name);
      await file.remove(name);
      print(`removed the context ${name}`);
    });
  return context;
}

const NOTES = `
The contexts are in ~/.config/metadctl.yaml, or in the file that METADCTL_CONFIG specifies. Options
override METADCTL_ variables, and variables override the context.
A context selected with --context overrides the variables, too.`;

const HEADINGS = ['', 'NAME', 'ENDPOINTS', 'CREDENTIAL'];

function rowOf(name: string, { endpoints, token_file, cert }: Context, used: string | null): string[] {
  return [name === used ? '*' : '', name, endpoints, token_file ?? cert ?? 'none'];
}

function withAbsolutePaths({ endpoints, insecure, ...files }: ConnectionFlags): Context {
  const paths = Object.entries(files).flatMap(([name, file]) =>
    file === undefined ? [] : [[name, resolve(file)]],
  );
  return { endpoints, ...Object.fromEntries(paths), ...(insecure === true ? { insecure } : {}) };
}
