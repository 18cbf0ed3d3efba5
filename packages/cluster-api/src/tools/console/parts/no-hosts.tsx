import { Empty } from './notice.tsx';

/**
 * Stands in for the hosts of a cluster that has none. `isLegacyCluster`: the cluster is below feature level 3, so it
 * can't have any.
 */
export function NoHosts({ isLegacyCluster }: { readonly isLegacyCluster: boolean }) {
  return isLegacyCluster ? (
    <Empty icon="hosts" title="Hosts need feature level 3">
      <p>
        Upgrade all nodes. Until then, search the hosts for a whole address to see what its mapping and rules
        give it.
      </p>
    </Empty>
  ) : (
    <Empty icon="hosts" title="There are no hosts yet">
      <p>
        A host is a machine with its addresses. With the scope rules, add one on the page Hosts or with{' '}
        <code>metadctl host add</code>.
      </p>
    </Empty>
  );
}
