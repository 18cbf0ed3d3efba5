import { ALLOW } from '@metad/kv-store/internal/portable';
import type { AccessRule } from '@metad/metad-api/client';

/** Replaces characters that could change the terminal or break the line. */
export function printable(text: string): string {
  return text.replace(/\p{C}/gu, (character) =>
    character === '\n' ? '\\n' : `\\u{${character.codePointAt(0)?.toString(16)}}`,
  );
}

/** Quotes a text, so that a shell takes it as one word. The text must be printable. */
export function shellWord(text: string): string {
  return /^[\w@%+=:,./-]+$/.test(text) ? text : `'${text.replaceAll("'", "'\\''")}'`;
}

export function ruleText({ path, mode }: AccessRule): string {
  return `${mode === ALLOW ? 'allow' : 'forbid'} ${printable(path)}`;
}

export function formatBytes(bytes: number): string {
  if (bytes < 1024) return `${bytes} bytes`;
  const kib = bytes / 1024;
  if (kib < 1024) return `${kib.toFixed(1)} KiB`;
  return kib < 1024 ** 2 ? `${(kib / 1024).toFixed(1)} MiB` : `${(kib / 1024 ** 2).toFixed(2)} GiB`;
}

/** Writes a length of time with at most two units: `45s`, `5m`, `23h 55m`, `2d`. */
export function formatSpan(ms: number): string {
  const minutes = Math.floor(ms / 60_000);
  if (minutes === 0) return `${Math.floor(ms / 1000)}s`;
  const [days, hours] = [Math.floor(minutes / 1440), Math.floor(minutes / 60) % 24];
  const parts = days > 0 ? [`${days}d`, `${hours}h`] : [`${hours}h`, `${minutes % 60}m`];
  return parts.filter((part) => !part.startsWith('0')).join(' ');
}

/** The age of an ISO 8601 time: `5m ago`. */
export function ago(time: string): string {
  return `${formatSpan(Math.max(0, Date.now() - Date.parse(time)))} ago`;
}

/** Shortens an ISO 8601 time to minutes: `2027-01-31 00:00 UTC`. */
export function shortTime(time: string): string {
  return `${time.slice(0, 16).replace('T', ' ')} UTC`;
}

export function plural(count: number, noun: string, nouns = `${noun}s`): string {
  return `${count.toLocaleString('en')} ${count === 1 ? noun : nouns}`;
}

/** Lists the first `max` names. A longer list ends like `and 5 more`. */
export function listUpTo(max: number, names: readonly string[]): string {
  const more = names.length - max;
  return names.slice(0, max).join(', ') + (more > 0 ? ` and ${more.toLocaleString('en')} more` : '');
}
