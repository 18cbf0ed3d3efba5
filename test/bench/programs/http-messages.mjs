/**
 * `{c}` and `{n}` are replaced by the numbers of the connection and the request, `{r}` by a random number
 * below the job's `keys`, and `{q}` by its thousands. `{n8}` is `{n}` with leading zeros, 8 digits long.
 * `{h}` counts the requests of all connections from `firstHost` on, and `{a}` is the address of that host.
 * `{k}` is the address of the host `{r}`.
 */
const PLACEHOLDER = /\{([cnrqhak])(\d*)\}/;

/** Returns a function for the next request of a connection: `(connection, number) => string | Buffer`. */
export function compileTemplate({ method, path, headers = '', body, firstHost = 0 }, keys) {
  const fillPath = compile(path);
  const fillHeaders = compile(headers);
  const fillBody = body === undefined ? null : compile(body);
  const render = (values) => {
    const start = `${method} ${fillPath(values)} HTTP/1.1\r\nHost: localhost\r\n${fillHeaders(values)}`;
    if (fillBody === null) return `${start}\r\n`;
    const text = fillBody(values);
    return `${start}Content-Length: ${Buffer.byteLength(text)}\r\n\r\n${text}`;
  };
  if (!PLACEHOLDER.test(path + headers + (body ?? ''))) {
    const fixed = Buffer.from(render({}));
    return () => fixed;
  }
  let hosts = 0;
  return (c, n) => {
    const h = firstHost + hosts++;
    const r = Math.floor(Math.random() * keys);
    return render({ c, n, r, q: Math.floor(r / 1000), h, a: clientAddress(h), k: clientAddress(r) });
  };
}

function compile(text) {
  // Splitting by a pattern with groups returns: text, name, digits, text, name, digits, …, text.
  const parts = text.split(PLACEHOLDER);
  return (values) => {
    let filled = parts[0];
    for (let i = 1; i < parts.length; i += 3) {
      filled += String(values[parts[i]]).padStart(Number(parts[i + 1]), '0') + parts[i + 2];
    }
    return filled;
  };
}

const HEAD_END = Buffer.from('\r\n\r\n');
const CHUNKED_END = Buffer.from('0\r\n\r\n');

/** The length of the first complete response in the buffer, or 0 if it is incomplete. */
export function responseLength(buffer) {
  const headEnd = buffer.indexOf(HEAD_END);
  if (headEnd < 0) return 0;
  const head = buffer.toString('latin1', 0, headEnd).toLowerCase();
  const at = head.indexOf('content-length:');
  if (at >= 0) {
    const total = headEnd + 4 + Number.parseInt(head.slice(at + 15), 10);
    return buffer.length >= total ? total : 0;
  }
  const end = buffer.indexOf(CHUNKED_END, headEnd + 4);
  return end < 0 ? 0 : end + CHUNKED_END.length;
}

/** Returns the address of client number n. */
export function clientAddress(n) {
  return `10.${n >> 16}.${(n >> 8) & 255}.${n & 255}`;
}
