/** Returns the message of an error, for a log line or a response. */
export function reasonOf(error: unknown): string {
  // When no address of a host name can be reached, Node.js reports an error without a message.
  if (error instanceof AggregateError && error.message === '') return error.errors.map(reasonOf).join(', ');
  return error instanceof Error ? error.message : String(error);
}
