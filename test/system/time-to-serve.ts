/** A command that ends when the node on this machine can answer. */
export const UNTIL_READY = 'until curl -sf -o /dev/null http://127.0.0.1:9611/ready; do sleep 0.05; done';

/** Prints how long `install` takes. */
export async function printTimeToServe(name: string, install: () => Promise<unknown>): Promise<void> {
  const start = performance.now();
  await install();
  console.log(`${name} serves after ${((performance.now() - start) / 1000).toFixed(1)} s`);
}
