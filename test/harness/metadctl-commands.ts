import { buildProgram } from '../../integrations/metadctl/src/program.ts';

type Command = ReturnType<typeof buildProgram>;

export interface ListedCommand {
  /** The heading in `metadctl --help`, without its colon. */
  readonly group: string;
  /** Such as `host add`. */
  readonly path: string;
  readonly command: Command;
}

/** The commands in the help that do something: `host add`, but not `host`. */
export function listedCommands(): ListedCommand[] {
  const program = buildProgram({ print: () => undefined, interruption: () => new AbortController().signal });
  return visibleIn(program).flatMap((one) => leavesOf(one, one.helpGroup().replace(/:$/, ''), one.name()));
}

function leavesOf(command: Command, group: string, path: string): ListedCommand[] {
  if (command.commands.length === 0) return [{ group, path, command }];
  return visibleIn(command).flatMap((one) => leavesOf(one, group, `${path} ${one.name()}`));
}

function visibleIn(command: Command): Command[] {
  return command.createHelp().visibleCommands(command);
}
