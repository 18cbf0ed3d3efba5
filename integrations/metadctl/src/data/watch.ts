import { canonicalPath } from '@metad/kv-store/internal';
import type { MetadataState, MetadataValue, WatchFailure } from '@metad/metad-api/client';
import type { Command } from 'commander';
import { asParsed } from '../../../operator-shared/src/files/tree.ts';
import { differencesOf, valuesAt } from '../../../operator-shared/src/values.ts';
import { EXIT } from '../framework/command-error.ts';
import { formatDifferences } from '../framework/format-differences.ts';
import { type ManageSession, manageCommand } from '../framework/manage-command.ts';
import { formatContent, formatDocument, type OutputForm } from '../framework/output.ts';
import { onSignals, Supervisor } from '../processes/supervisor.ts';

const NOTES = `
Without COMMAND, the changes are printed. Otherwise COMMAND runs at the start and
after each change. It gets the new content on standard input: a value as it is, a
branch as JSON. METAD_PATH, METAD_VERSION and METAD_FOUND (true or false) describe
it. Changes while COMMAND runs lead to one more run.

SIGINT, SIGTERM and SIGHUP end the watch, and reach COMMAND once. When COMMAND
has exited, the processes that it started get SIGTERM. Any that still run are
killed 5 seconds after the signal, or at a second signal.

Example: metadctl watch /roles/web -- ./reload.sh --quiet`;

const SIGNALS = ['SIGINT', 'SIGTERM', 'SIGHUP'] as const;
const GRACE_MS = 5000;

export function watchCommand(): Command {
  return manageCommand('watch', 'Watch a path, and print each change or run a command after each change.')
    .argument('<path>', 'Path in the metadata, such as /nodes/web-1', (path) => canonicalPath(path))
    .argument(
      '[command...]',
      'Program and arguments to run at the start and after each change. Put -- before the program name',
    )
    .addHelpText('after', NOTES)
    .sessionAction(async (session, path: string, program: readonly string[]) => {
      const { client, signal } = session;
      const handle = program.length === 0 ? printer(path, session) : runner(path, program, session);
      const closed = new AbortController();
      process.stdout.once('error', () => closed.abort());
      const either = AbortSignal.any([signal, closed.signal]);
      for await (const state of client.data.watch(path, { signal: either, onFailure: reporter() }))
        await handle(state);
    });
}

/** Reports each failure once, not at each attempt. */
function reporter(): (failure: WatchFailure) => void {
  const reported = new Set<string>();
  return ({ endpoint, reason }) => {
    const text = `metadctl: ${endpoint} ${reason}; trying again\n`;
    if (!reported.has(text)) process.stderr.write(text);
    reported.add(text);
  };
}

type Handler = (state: MetadataState) => void | Promise<void>;

function printer(path: string, { output, print }: ManageSession): Handler {
  let before: ReadonlyMap<string, string> = new Map();
  return (state) => {
    const after = state.found ? valuesAt(path, asParsed(state.value, path)) : new Map<string, string>();
    const differences = differencesOf({ path, before, after });
    before = after;
    const text = {
      table: () => `Version ${state.version}\n${formatDifferences(differences) || 'nothing here'}`,
      value: () => (state.found ? formatContent(state.value, 'value') : ''),
    };
    print(formatDocument(state, output, text));
  };
}

function runner(path: string, command: readonly string[], { output, signal, warn }: ManageSession): Handler {
  return async (state) => {
    const env = { METAD_PATH: path, METAD_VERSION: String(state.version), METAD_FOUND: String(state.found) };
    const input = state.found ? inputOf(state.value, output) : '';
    using supervisor = new Supervisor({ signals: SIGNALS, notStartedCode: EXIT.failed, input, warn });
    await supervisor.ready;
    if (signal.aborted) return;
    let received = 0;
    using _listener = onSignals(SIGNALS, (name) => {
      if (!supervisor.passOn(name)) return;
      received += 1;
      supervisor.killIn(received === 1 ? GRACE_MS : 0);
    });
    const { status, isSignaled } = await supervisor.run(command, env);
    if (isSignaled && received === 0) supervisor.killIn(GRACE_MS);
    if (isSignaled || received > 0) await supervisor.terminate();
    if (status !== 0 && received === 0)
      process.stderr.write(
        `metadctl: ${command[0]} failed with exit status ${status} while handling version ${state.version}\n`,
      );
  };
}

function inputOf(content: MetadataValue, output: OutputForm): string {
  if (typeof content === 'string') return content;
  return `${formatContent(content, output === 'table' ? 'json' : output)}\n`;
}
