import type { MetadApps } from '../../src/metad-apps.ts';

/** The same apps, for requests from `ADDRESS@NETWORK`. They arrive as if at the listener of that network. */
export function withNetworks(apps: MetadApps): MetadApps {
  return {
    ...apps,
    metadata(request, writer) {
      const [peerAddress, network] = request.peerAddress?.split('@') ?? [];
      apps.metadata(Object.assign(request, { peerAddress, network }), writer);
    },
  };
}
