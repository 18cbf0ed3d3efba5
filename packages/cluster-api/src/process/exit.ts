/**
 * Ends the process with `code`, after the listeners of `exit` have run.
 *
 * `process.exit` alone can hang forever, with all ports open: it waits for the threads of V8, while one of them waits
 * for a garbage collection by the main thread (https://github.com/nodejs/node/issues/54918). So this replaces the
 * process with one that only exits, which makes the kernel end all threads. SIGKILL would lose the code, and the first
 * process of a container can't send it to itself.
 */
export function exitNow(code: number): never {
  const { execPath } = process;
  const env = { ...process.env, NODE_OPTIONS: '' };
  process.once('exit', () =>
    process.execve?.(execPath, [execPath, '--eval', `process.exitCode = ${code}`], env),
  );
  process.exit(code);
}
