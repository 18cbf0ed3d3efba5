import { Empty } from './notice.tsx';

export function NoHosts({ isEarlier }: { readonly isEarlier: boolean }) {
  return isEarlier ? (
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
