import { Empty } from './notice.tsx';

/**
 * Stands in for the hosts of a cluster that has none. `isLegacyCluster`: the cluster is below feature level 3, so it
 * can't have any.
 */
export function NoHosts({ isLegacyCluster }: { readonly isLegacyCluster: boolean }) {
  return isLegacyCluster ? (
    <Empty icon="hosts" title="Hosts need feature level 3">
      <p>
        Upgrade all nodes. Until then, search for a full address on the Hosts page to see what that address
        can read.
      </p>
    </Empty>
  ) : (
    <Empty icon="hosts" title="There are no hosts yet">
      <p>
        If your token has the scope "rules", you can add a host on the Hosts page or with{' '}
        <code>metadctl host add</code>.
      </p>
    </Empty>
  );
}
