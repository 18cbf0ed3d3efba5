import { LINKS } from '../state/route.ts';
import { hasScope } from '../state/scopes.ts';
import { useSession } from '../state/session.ts';
import { Empty } from './notice.tsx';

/** Stands in for the hosts of a cluster that has none. */
export function NoHosts() {
  return (
    <Empty icon="hosts" title="There are no hosts yet">
      {hasScope(useSession().scopes, 'rules') ? (
        <a class="button primary" href={LINKS.addHost()}>
          Add the first host
        </a>
      ) : (
        <p>To add a host, you need a token with the scope "rules".</p>
      )}
    </Empty>
  );
}
