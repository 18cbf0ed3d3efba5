// Exports that programs written for 0.1.0 need. Only index.ts imports this file.

import { configurationPage } from './server/config/configuration-page.ts';

/** @deprecated Use `configurationPage`. */
export function settingsMarkdown(): string {
  const tables = configurationPage().matchAll(/^## (.+)\n\n(\| Flag .+\n(?:\|.+\n)+)/gm);
  return [...tables].map(([, section, table]) => `**${section}**\n\n${table}`).join('\n');
}
