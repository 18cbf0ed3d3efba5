import { describe, expect, test, vi } from 'vitest';
import { ADDRESS, PROXY, SECRET_PATH, TenantNode } from '../../support/tenant-node.ts';

const FORWARDED = { client: PROXY, headers: { 'x-forwarded-for': ADDRESS } };

describe.each([{}, { xff: true }, { xff: true, trustedProxies: ['192.0.2.2'] }])(
  'a proxy that is not trusted, with the settings %o,',
  (settings) => {
    async function openNode(): Promise<TenantNode> {
      const node = new TenantNode(settings);
      await node.register('guest', ADDRESS);
      await node.register('proxy', PROXY, { cloudInit: { 'user-data': 'of the proxy' } });
      return node;
    }

    test.each([
      FORWARDED.headers,
      { 'x-forwarded-for': '' },
      { ...FORWARDED.headers, accept: 'text/event-stream' },
      { ...FORWARDED.headers, 'x-metad-network': 'default' },
      { forwarded: `for=${ADDRESS}` },
      { 'x-real-ip': ADDRESS },
    ])('gets 403 with the setting, and nothing of its own data: %o', async (headers) => {
      const node = await openNode();
      for (const path of ['/', SECRET_PATH, `${SECRET_PATH}?wait=true`, '/latest/user-data']) {
        const response = await node.metadata(path, { client: PROXY, headers });
        expect([response.status, await response.text()]).toEqual([
          403,
          expect.stringContaining('--trusted_proxies'),
        ]);
      }
    });

    test('can read its own data, and check the health of the node', async () => {
      const node = await openNode();
      expect(await node.secret({ client: PROXY })).toBe('proxy');
      expect((await node.metadata('/favicon.ico', FORWARDED)).status).toBe(404);
    });

    test('is served by a lagging node as soon as its network lists it', async () => {
      const node = await openNode();
      vi.spyOn(node.replica, 'readBarrier').mockImplementationOnce(async () => {
        await node.write('PUT', '/v1/networks/default', { proxies: [PROXY] });
        return { type: 'ready' };
      });
      expect(await node.secret(FORWARDED)).toBe('guest');
    });
  },
);
