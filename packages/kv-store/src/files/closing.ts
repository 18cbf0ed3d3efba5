/**
 * Lets `using` close a resource, such as a connection of better-sqlite3.
 *
 * Keep `try` and `finally` if `close` can fail with a StoreError. After an earlier error, `using` would throw a
 * SuppressedError, in which callers do not look for a code.
 */
export function closing<T extends { close(): unknown }>(resource: T): T & Disposable {
  return Object.assign(resource, { [Symbol.dispose]: () => void resource.close() });
}
