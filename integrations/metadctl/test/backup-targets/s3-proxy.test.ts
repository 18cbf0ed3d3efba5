import { expect, test } from 'vitest';
import { proxyFor } from '../../src/backup-targets/s3-proxy.ts';

const chosen = (endpoint: string, env: NodeJS.ProcessEnv) => proxyFor(new URL(endpoint), env)?.url.href;

test.for([
  ['https://s3.example.com', { HTTPS_PROXY: 'http://a:1', HTTP_PROXY: 'http://b:1' }, 'http://a:1/'],
  ['http://s3.example.com', { HTTPS_PROXY: 'http://a:1', HTTP_PROXY: 'https://b:1' }, 'https://b:1/'],
  ['https://s3.example.com', { HTTPS_PROXY: 'http://a:1', https_proxy: 'b:1' }, 'http://b:1/'],
  ['https://s3.example.com', { HTTPS_PROXY: 'http://a:1\n', https_proxy: '' }, 'http://a:1/'],
  ['https://s3.example.com', { HTTP_PROXY: 'http://a:1' }, undefined],
  ['https://s3.example.com', { HTTPS_PROXY: 'socks5://a:1', no_proxy: '*' }, undefined],
] as const)('%s with %o uses %s', ([endpoint, env, proxy]) => {
  expect(chosen(endpoint, env)).toBe(proxy);
});

test.for([
  ['s3.example.com', 'other, EXAMPLE.com', true],
  ['s3.example.com', '.example.com', true],
  ['s3.example.com', '*.example.com', true],
  ['s3.example.com', 's3.example.com:443', true],
  ['s3.example.com', 's3.example.com:9000', false],
  ['s3.example.com', 'ample.com,,', false],
  ['10.1.2.3:9000', '10.1.2.3', true],
  ['10.1.2.3', '10.0.0.0/8', true],
  ['10.1.2.3', '10.0.0.0/16 2.3 10.1.2.3/99 ::/0', false],
  ['[fd00::1]:9000', 'fd00:0::1', true],
  ['[fd00::1]:9000', '[fd00::1]:9000', true],
  ['[fd00::1]', 'fd00::/8', true],
] as const)('%s is in NO_PROXY=%s: %s', ([host, NO_PROXY, isDirect]) => {
  expect(chosen(`https://${host}`, { HTTPS_PROXY: 'a:1', NO_PROXY }) === undefined).toBe(isDirect);
});

test.for(['socks5://me:hush@a:1', 'http://hush:12/3@a:1', 'http://me:hush%@a:1', 'me:hush@a:port'])(
  '%s is refused, and not repeated',
  (HTTPS_PROXY) => {
    expect(() => chosen('https://s3.example.com', { HTTPS_PROXY })).toThrow(
      /^HTTPS_PROXY: expected(?!.*hush)/,
    );
  },
);
