import { SETTING_TABLE } from '../../packages/cluster-api/src/config/settings.ts';

const INTRODUCTION = `# Configuration

This page lists the settings of a metad node. You can specify each setting as a flag, as an environment variable, or as
a key in a configuration file:

| Where | Example |
| --- | --- |
| flag | \`--listen_manage 127.0.0.1:9611\` |
| environment | \`METAD_LISTEN_MANAGE=127.0.0.1:9611\` |
| YAML file, given with \`--config\` | \`listen_manage: 127.0.0.1:9611\` |

Flags override environment variables, and environment variables override the file. An unknown flag or an unknown key in
the file prevents the node from starting. So does a \`METAD_\` variable that looks like a misspelled setting. Other
unknown variables only cause a warning in the log.

In flag names, you can use hyphens instead of underscores. A path may start with \`~/\` for the home directory. Write
sizes as \`64MiB\` or \`2GB\`, and durations as \`100ms\`, \`1.5s\` or \`1m30s\`. A duration without a unit is in milliseconds.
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
