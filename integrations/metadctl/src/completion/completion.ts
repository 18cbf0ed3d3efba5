import { Argument, Command } from 'commander';
import type { ProgramOptions } from '../framework/manage-command.ts';

export function completionCommand({ print }: ProgramOptions): Command {
  return new Command('completion')
    .description('Print a shell script for tab completion of commands, options, paths and hosts.')
    .addArgument(new Argument('<shell>', 'Shell that will run the script').choices(Object.keys(SCRIPTS)))
    .addHelpText('after', NOTES)
    .action((shell: keyof typeof SCRIPTS) => print(SCRIPTS[shell].trim()));
}

/** The hidden command that the scripts run at each press of the Tab key. */
export function completeCommand({ print }: ProgramOptions): Command {
  return new Command('complete')
    .argument('[words...]')
    .action(async (words: readonly string[], _: unknown, command: Command) => {
      const { complete: find } = await import('./completion-candidates.ts');
      // An error message would destroy the line that the user is typing.
      const found = await find(command.parent ?? command, words).catch(() => []);
      if (found.length > 0) print(found.join('\n'));
    });
}

const NOTES = `
The Debian package installs these scripts. Otherwise, to use one in every new shell:

  bash   echo 'source <(metadctl completion bash)' >> ~/.bashrc
  zsh    echo 'source <(metadctl completion zsh)' >> ~/.zshrc
  fish   metadctl completion fish > ~/.config/fish/completions/metadctl.fish

Paths, hosts, ranges and networks come from the cluster selected by the options, the METADCTL_
variables or the context.`;

// Bash splits COMP_WORDS at ":" and "=", too, and replaces only the last part. So the script splits the line itself.
const BASH = `
_metadctl() {
  local line=\${COMP_LINE:0:COMP_POINT} words word typed
  read -a words <<< "$line"
  typed=\${line##*[!\\\\] }
  if [[ -z $typed ]]; then words+=(""); fi
  COMPREPLY=()
  while IFS= read -r word; do
    if [[ $word == :files ]]; then compopt -o default; return; fi
    if [[ $word == */ ]]; then compopt -o nospace; fi
    printf -v word %q "$word"
    COMPREPLY+=("\${word#"\${typed%"\${typed##*[:=]}"}"}")
  done < <(metadctl complete -- "\${words[@]:1}" 2>/dev/null)
}
complete -F _metadctl metadctl
`;

const ZSH = `
_metadctl() {
  local -a found
  found=("\${(@f)$(metadctl complete -- "\${(@Q)words[2,CURRENT]}" 2>/dev/null)}")
  if [[ $found[1] == :files ]]; then _files; return; fi
  compadd -S '' -- \${(M)found:#*/}
  compadd -- \${found:#*/}
}
if (( ! $+functions[compdef] )); then autoload -Uz compinit && compinit; fi
compdef _metadctl metadctl
`;

const FISH = `
function __metadctl_complete
  set -l earlier (commandline -opc)
  set -l current (commandline -ct | string unescape)
  set -l found (metadctl complete -- $earlier[2..] "$current" 2>/dev/null)
  if test "$found[1]" = :files
    __fish_complete_path "$current"
  else
    printf '%s\\n' $found
  end
end
complete -c metadctl -f -a '(__metadctl_complete)'
`;

const SCRIPTS = { bash: BASH, zsh: ZSH, fish: FISH };

/** The scripts as files that each shell loads at the first Tab. zsh runs its file as the body of the function. */
export const COMPLETION_FILES = {
  bash: BASH.trimStart(),
  zsh: `#compdef metadctl${ZSH}_metadctl "$@"\n`,
  fish: FISH.trimStart(),
};
