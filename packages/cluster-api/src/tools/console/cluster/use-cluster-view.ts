import { type ClusterView, viewOf } from '../../shared/cluster-view.ts';
import { useSession } from '../state/session.ts';
import { type Read, useRead } from '../state/use-read.ts';

/** Needs the scope `metrics`. Each time, the node asks all members. */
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
