/** Returns undefined if `read` throws. Use it only where every error means the same to the caller. */
export function unlessFailed<T>(read: () => T): T | undefined {
  try {
    return read();
  } catch {
    return undefined;
  }
}
