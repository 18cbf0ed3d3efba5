import { once } from 'node:events';
import net from 'node:net';
import { expect, test } from 'vitest';
import { reservePorts } from './ports.ts';
import { TcpProxy } from './tcp-proxy.ts';

test('a proxy cuts both sides, listens again on its port, and can stop without cutting', async () => {
  await using server = net.createServer((socket) => socket.pipe(socket));
  const [port = 0, proxyPort = 0] = await reservePorts(2);
  await once(server.listen(port, '127.0.0.1'), 'listening');
  const proxy = await new TcpProxy({ port }, (client, connect) => client.pipe(connect()).pipe(client)).listen(
    proxyPort,
  );
  const dial = () => net.connect(proxyPort, '127.0.0.1').resume();
  const open = async () => [dial(), ...(await once(server, 'connection'))] as [net.Socket, net.Socket];

  const closed = (await open()).map((socket) => once(socket, 'close'));
  await Promise.all([proxy.close(), ...closed]);

  await proxy.listen();
  const [client] = await open();
  proxy.stopListening();
  await expect(once(dial(), 'connect')).rejects.toThrow('ECONNREFUSED');
  client.write('hello');
  expect(String(await once(client, 'data'))).toBe('hello');
  await proxy.close();
});
