import { SETTING_TABLE } from './settings.ts';

const INTRODUCTION = `# Configuration

Each setting can be a flag, an environment variable or a key in a file:

| Where | Example |
| --- | --- |
| flag | \`--listen_manage 127.0.0.1:9611\` |
| environment | \`METAD_LISTEN_MANAGE=127.0.0.1:9611\` |
| YAML file, given with \`--config\` | \`listen_manage: 127.0.0.1:9611\` |

Flags override the environment, and the environment overrides the file. An unknown flag or key is an error. An unknown variable
is a warning in the log. A flag can have hyphens in place of underscores, and a path may start with \`~/\`.

Write sizes as \`64MiB\` or \`2GB\`, and times as \`100ms\`, \`1.5s\` or \`1m30s\`. A time without a unit is in milliseconds.
`;

/** Generates docs/configuration.md: a table of settings for each section. */
export function configurationPage(): string {
  const sections = new Map<string, string[]>();
  for (const { name, section, placeholder, default: preset, help } of SETTING_TABLE) {
    const flag = placeholder === null ? `--${name}` : `--${name} ${placeholder}`;
    const row = `| \`${flag}\` | ${preset === null ? '' : `\`${preset}\``} | ${help} |`;
    sections.set(section, [...(sections.get(section) ?? []), row]);
  }
  const tables = [...sections].map(
    ([section, rows]) => `## ${section}\n\n| Flag | Default | |\n| --- | --- | --- |\n${rows.join('\n')}\n`,
  );
  return [INTRODUCTION, ...tables].join('\n');
}
