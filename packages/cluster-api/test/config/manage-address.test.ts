import { expect, test } from 'vitest';
import { gatewayAddressOf } from '../../src/config/manage-address.ts';

test.each([
  ['10.0.0.1', '10.1.0.1:21001', null, 'on', '10.0.0.1:9611'],
  [null, 'node-1:21001', null, 'on', 'node-1:9611'],
  ['::', '[fd00::1]:21001', null, 'on', '[fd00::1]:9611'],
  ['0.0.0.0', null, null, 'on', ''],
  ['127.0.0.1', '127.0.0.1:21001', null, 'on', '127.0.0.1:9611'],
  ['127.0.0.1', '10.0.0.1:21001', null, 'on', ''],
  ['127.0.0.1', '10.0.0.1:21001', 'nat:443', 'on', 'nat:443'],
  ['10.0.0.1', '10.0.0.1:21001', 'nat:443', 'off', ''],
])(
  'listening on %s, known as %s, advertising %s, TLS %s: %j',
  (host, advertiseCluster, advertiseManage, mode, wanted) => {
    const tls = { ports: { manage: { mode } } } as never;
    expect(
      gatewayAddressOf({ listenManage: { host, port: 0 }, advertiseCluster, advertiseManage, tls }, 9611),
    ).toBe(wanted);
  },
);
