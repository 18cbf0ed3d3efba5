import { Empty } from './notice.tsx';

/** Stands in for the hosts of a cluster that has none. */
export function NoHosts() {
  return (
    <Empty icon="hosts" title="There are no hosts yet">
      <p>
        If your token has the scope "rules", you can add a host on the Hosts page or with{' '}
        <code>metadctl host add</code>.
      </p>
    </Empty>
  );
}
