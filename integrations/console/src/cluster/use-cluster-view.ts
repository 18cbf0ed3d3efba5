import { type ClusterView, viewOf } from '../../../operator-shared/src/cluster-view.ts';
import { useSession } from '../state/session.ts';
import { type Read, useRead } from '../state/use-read.ts';

/** Polls the status of all members. It needs the scope `metrics`. For each poll, the node queries all other members. */
export function useClusterView(everyMs: number): Read<ClusterView> {
  const { client } = useSession();
  return useRead(
    'members',
    async ({ signal }) => {
      const { asked, others } = await client.cluster.members({ signal });
      return viewOf(asked, others);
    },
    { everyMs },
  );
}
