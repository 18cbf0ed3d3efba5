const STOPPED_MS = 400;
const RUNNING_MS = 100;

/** Stops a process for 400 ms of every 500. Returns a function that ends the fault. */
export function starve(signal: (name: 'SIGSTOP' | 'SIGCONT') => void): () => void {
  let timer: NodeJS.Timeout;
  const turn = (isStopped: boolean): void => {
    signal(isStopped ? 'SIGSTOP' : 'SIGCONT');
    timer = setTimeout(turn, isStopped ? STOPPED_MS : RUNNING_MS, !isStopped).unref();
  };
  turn(true);
  return () => {
    clearTimeout(timer);
    signal('SIGCONT');
  };
}
