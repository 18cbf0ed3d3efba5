import type { ReportPart } from '@metad/kv-store/internal/vm';
import { z } from 'zod';
import { badRequest, type Checked, ok, refuse } from '../../core/http/problem.ts';

// Parses the bodies of the reports that guests post after their boot. Nothing in them can be trusted.

/** Three host keys take about 1 KiB. An RSA key of 16,384 bits takes 3 KiB. */
export const MAX_BOOT_BYTES = 8 * 1024;
/** As in Nova. It is enough for RSA keys of up to 6,120 bits. */
export const MAX_PASSWORD_BYTES = 1020;
const MAX_KEYS = 8;
const MAX_NAME_LENGTH = 255;

export interface BootReport {
  readonly hostname: string;
  readonly fqdn: string;
  /** `TYPE BASE64`, without a comment. */
  readonly keys: readonly string[];
}

export interface SentReport {
  /** The text to store. */
  readonly value: string;
  /** The instance id that the guest has sent. Null for a password, whose body has none. */
  readonly instanceId: string | null;
}

/** cloud-init sends this for a value that it does not have. */
const UNKNOWN = 'N/A';

/** Reads the form of cloud-init's `phone_home`. Ignores unknown fields. */
export function readBootReport(body: string): Checked<SentReport> {
  const form = new Map(
    [...new URLSearchParams(body)].filter(([, value]) => value !== UNKNOWN && value !== ''),
  );
  const instanceId = form.get('instance_id');
  if (instanceId === undefined)
    return refuse(badRequest('expected a form with the field instance_id; set "post: all" in phone_home'));
  const [hostname, fqdn] = [form.get('hostname') ?? '', form.get('fqdn') ?? ''];
  if (Math.max(hostname.length, fqdn.length) > MAX_NAME_LENGTH)
    return refuse(badRequest(`hostname and fqdn can have at most ${MAX_NAME_LENGTH} characters`));
  const keys = new Set<string>();
  for (const [name, text] of form) {
    if (!name.startsWith('pub_key_')) continue;
    const key = publicKeyIn(text);
    if (key === null) return refuse(badRequest(`${JSON.stringify(name)}: expected an SSH public key`));
    keys.add(key);
  }
  if (keys.size > MAX_KEYS)
    return refuse(badRequest(`a phone_home report can have at most ${MAX_KEYS} SSH host keys`));
  const report: BootReport = { hostname, fqdn, keys: [...keys].sort() };
  return ok({ instanceId, value: JSON.stringify(report) });
}

/** Reads the encrypted password that cloudbase-init posts. */
export function readPasswordReport(body: string): Checked<SentReport> {
  const value = body.replace(/\s/g, '');
  if (value !== '' && isBase64(value)) return ok({ instanceId: null, value });
  return refuse(badRequest('expected the encrypted password in standard base64'));
}

/**
 * Whether a valid report of a guest can give this stored value. A voter uses it to check a report that an invited
 * learner forwards.
 */
export function isStoredReport(part: ReportPart, value: string): boolean {
  if (part === 'password' && value.length > MAX_PASSWORD_BYTES) return false;
  const again = part === 'boot' ? readBootReport(formOf(value)) : readPasswordReport(value);
  return again.type === 'ok' && again.value.value === value;
}

const STORED_BOOT = z.object({ hostname: z.string(), fqdn: z.string(), keys: z.array(z.string()) });

/**
 * Returns form data that would give this stored report. Empty if the text is not a report, or the form would be too
 * large.
 */
function formOf(value: string): string {
  try {
    const { keys, ...names } = STORED_BOOT.parse(JSON.parse(value));
    if (keys.join('').length > MAX_BOOT_BYTES) return '';
    const fields = Object.fromEntries(keys.map((key, at) => [`pub_key_${at}`, key]));
    return String(new URLSearchParams({ instance_id: 'any', ...names, ...fields }));
  } catch {
    return '';
  }
}

function publicKeyIn(text: string): string | null {
  const [type = '', base64 = ''] = text.trim().split(/\s+/, 2);
  if (!/^[a-z][\w@.-]{0,63}$/.test(type) || !isBase64(base64)) return null;
  // A key starts with the length and the name of its type (RFC 4253, section 6.6).
  const start = Buffer.from([0, 0, 0, type.length, ...Buffer.from(type)]);
  const bytes = Buffer.from(base64, 'base64');
  return bytes.length > start.length && bytes.indexOf(start) === 0 ? `${type} ${base64}` : null;
}

/** Checks by a round trip, because Node.js skips the characters that it can't decode. */
function isBase64(text: string): boolean {
  return Buffer.from(text, 'base64').toString('base64') === text;
}
