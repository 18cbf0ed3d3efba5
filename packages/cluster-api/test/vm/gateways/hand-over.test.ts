import { Socket } from 'node:net';
import type { TLSSocket } from 'node:tls';
import { expect, onTestFinished, test, vi } from 'vitest';
import { Connections } from '../../../src/api/ports/connections.ts';
import { handOverGateways } from '../../../src/vm/gateways/hand-over.ts';

/** The metadata port has room for 300 connections and 100 refused ones. One unknown address gets 38 of the 300. */
function openPorts() {
  const connections = { metadata: new Connections(400), manage: new Connections(8) };
  const metadataPort = {
    isAccepting: true,
    isDraining: false,
    adopt: vi.fn(),
    adoptSession: vi.fn(),
  };
  const receiver = handOverGateways({
    connections,
    metadataPort,
    serveStream: vi.fn(),
    onTooOld: vi.fn(),
    admit: (_, key) =>
      key === 'known'
        ? { type: 'ok', value: { name: 'gateway hv1', rank: 'proxy' } }
        : { type: 'problem', problem: { reason: 'unauthorized', message: 'unknown key' } },
  });
  const begin = (): Socket => {
    const socket = new Socket();
    connections.manage.add(socket);
    if (!receiver.begin(socket)) socket.destroy();
    return socket;
  };
  const finish = (socket: Socket, key: string): Socket => {
    const secure = new Socket() as TLSSocket;
    receiver.take(socket, secure, key);
    return secure;
  };
  return { ...connections, metadataPort, begin, finish };
}

test('a burst of slow handshakes beyond the share of an unknown client is admitted whole', () => {
  const { metadata, manage, begin, finish } = openPorts();
  let now = 0;
  const clock = vi.spyOn(performance, 'now').mockImplementation(() => (now += 100));
  onTestFinished(() => clock.mockRestore());
  const handshakes = Array.from({ length: 120 }, begin);
  expect(handshakes.filter(({ destroyed }) => destroyed)).toEqual([]);
  expect([manage.budget.used, metadata.budget.used]).toEqual([0, 38]);
  const refusals = handshakes.map((socket) => metadata.refusalOf(finish(socket, 'known')));
  expect([new Set(refusals), metadata.budget.used]).toEqual([new Set([null]), 120]);
});

test('an unknown key holds nothing of either port', () => {
  const { metadata, manage, begin, finish } = openPorts();
  expect(metadata.refusalOf(finish(begin(), 'other'))).toMatchObject({ reason: 'unauthorized' });
  expect([manage.budget.used, metadata.budget.used]).toEqual([0, 0]);
});

test('while the metadata port refuses connections, so it is for gateways', () => {
  const { metadataPort, begin, finish } = openPorts();
  const begun = begin();
  metadataPort.isAccepting = false;
  expect([begin().destroyed, finish(begun, 'known').destroyed]).toEqual([true, true]);
  expect(metadataPort.adoptSession).not.toHaveBeenCalled();
});
