import type { MetadApps } from '../src/metad-apps.ts';

/** The same apps, for requests from `ADDRESS@NETWORK`. They arrive as if at the listener of that network. */
export function withNetworks(apps: MetadApps): MetadApps {
  const metadata: MetadApps['metadata'] = (request, writer) => {
    const [peerAddress, network] = request.peerAddress?.split('@') ?? [];
    apps.metadata(Object.assign(request, { peerAddress, network }), writer);
  };
  // A copy would build the manage app.
  return Object.create(apps, { metadata: { value: metadata } });
}
