import { type Reply, send } from '../../harness/http.ts';

export const BOOT_FILE = '/openstack/latest/user_data';

/** Identifies the process that has served a request. Each process has a random prefix for its request IDs. */
export function serverOf({ headers }: Reply): string | undefined {
  return /[0-9a-f]{12}/.exec(String(headers['x-metad-requestid']))?.[0];
}

/** What `serverOf` returns for the node with this metadata port. */
export async function serverAt(port: number): Promise<string> {
  const server = serverOf(await send({ port, path: '/?consistency=local' }));
  if (server === undefined) throw new Error(`the response of port ${port} has no request ID`);
  return server;
}

/** The nodes that the output of `metadctl check health` reports as slow. */
export function slowNodesIn(output: string): number[] {
  return [...output.matchAll(/^WARNING .*?node (\d+) has a slow /gm)].map(([, id]) => Number(id));
}
