import { type Allowlist, OMITTED, redact } from './redact.ts';

// The recent log lines for support bundles. Each thread has its own buffer, so adding a line needs no lock, and a busy
// HTTP thread cannot displace the lines of the consensus thread. Lines are only parsed when a bundle is collected.

const MAX_RECENT_LINES = 500;
const MAX_LINE_LENGTH = 4096;
/** The endings of the lines that are logged for every request. They would displace all other lines. */
const PER_REQUEST = ['"msg":"access"}\n', '"msg":"request"}\n'];

const LOG_FIELDS: Allowlist = {
  verbatim: [
    ...['level', 'time', 'thread', 'stream', 'signal', 'role', 'type', 'cause', 'result', 'direction'],
    ...['cluster', 'instance', 'remote', 'address', 'app', 'method', 'requestId', 'logLevel'],
  ],
  messages: ['msg'],
};
/** Log lines with these openings consist only of metad's own words and numbers. */
const FIXED_MESSAGE =
  /^the feature level stays at |^this node is stale: (?:it has (?:a|no) leader|its consensus thread)/;
/** This fatal message is metad's own. Like other messages, it is cut off where its details begin. */
const QUARANTINE = /^this node is quarantined, because /;
/** The part of an audited path that has no names in it. */
const ROUTE = /^\/v1\/(?:cluster\/)?[a-z-]+/;
const NETWORK_ERROR =
  /\bE(?:CONNREFUSED|CONNRESET|HOSTUNREACH|NETUNREACH|NOTFOUND|TIMEDOUT|PIPE)\b|^no answer within \d+ ms/;
const STACK_FRAME = /^ {4}at (?:([\w$#.<> ]+) \()?(?:file:\S*\/|(?=node:))([\w./:-]+:\d+:\d+)\)?$/;

const lines: string[] = [];

/** Adds a line of JSON to this thread's buffer, and returns the line unchanged. */
export function rememberLine(line: string): string {
  if (PER_REQUEST.some((ending) => line.endsWith(ending))) return line;
  const fits = line.length <= MAX_LINE_LENGTH;
  lines.push(fits ? line : JSON.stringify({ time: new Date(), msg: 'a long log line was omitted' }));
  if (lines.length > MAX_RECENT_LINES) lines.shift();
  return line;
}

/** Returns this thread's recent log lines, redacted, the oldest first. */
export function recentLog(): { readonly time: string }[] {
  return lines.map((line) => {
    const { err, ...fields } = JSON.parse(line);
    // These messages come from Node.js or from an arbitrary error, so even their first words could be data.
    const isForeign =
      fields.stream === 'stderr' || (fields.level === 'fatal' && !QUARANTINE.test(fields.msg));
    if (isForeign) fields.msg = OMITTED;
    const shown = redact(fields, LOG_FIELDS);
    if (FIXED_MESSAGE.test(fields.msg)) shown.msg = fields.msg;
    if (fields.reason) shown.reason = NETWORK_ERROR.exec(fields.reason)?.[0] ?? OMITTED;
    // Only a successful request proves that its path begins with one of our routes.
    if (fields.audit?.status === 200) shown.audit.path = ROUTE.exec(fields.audit.path)?.[0] ?? OMITTED;
    return { ...shown, ...(err && { err: describeError(err) }) };
  });
}

/** Returns the class, the code and the stack frames of an error. Its message is omitted, because it may quote data. */
function describeError({ type, code, stack, message: text }: Record<string, unknown>): object {
  const frames = String(stack)
    .split('\n')
    .filter((line) => !String(text).includes(line))
    .flatMap((line) => STACK_FRAME.exec(line)?.slice(1).join(' ').trim() ?? []);
  return { type, code, frames };
}
