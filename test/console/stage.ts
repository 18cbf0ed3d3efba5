import type { MetadManageClient } from '@metad/metad-api/client';
import type { Cluster } from '../harness/cluster.ts';
import type { PathProxy } from './proxy.ts';
import type { Tab } from './tab.ts';

/** What all flows share. The client and the tab exist once the tests run. A flow writes the data and hosts that it changes. */
export interface Stage {
  readonly cluster: Cluster;
  readonly proxy: PathProxy;
  readonly client: MetadManageClient;
  /** It is signed in with the manage token. */
  readonly tab: Tab;
  /** Opens a page in another tab, with a new token. The tab closes after the test. */
  tabWith(name: string, scopes: object, fragment: string): Promise<Tab>;
}
