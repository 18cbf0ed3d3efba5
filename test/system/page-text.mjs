// Prints the text of the page in the Chromium that can be debugged on port 9222, each time it changes.
import { setTimeout as sleep } from 'node:timers/promises';
import { waitUntil } from '../harness/wait-until.ts';

const page = await waitUntil(async () => {
  const targets = await (await fetch('http://127.0.0.1:9222/json')).json();
  return targets.find(({ type }) => type === 'page');
}, 'a page');
const socket = new WebSocket(page.webSocketDebuggerUrl);
let last = '';
socket.addEventListener('message', ({ data }) => {
  // A page that is still loading has no text.
  const text = JSON.parse(data).result?.result.value?.replaceAll(/\s+/g, ' ') ?? '';
  if (text !== last) process.stdout.write(`${text}\n`);
  last = text;
});
await new Promise((resolve) => socket.addEventListener('open', resolve));
for (let id = 1; ; id += 1) {
  const params = { expression: 'document.body.innerText' };
  socket.send(JSON.stringify({ id, method: 'Runtime.evaluate', params }));
  await sleep(50);
}
