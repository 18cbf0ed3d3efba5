import { useLayoutEffect, useState } from 'preact/hooks';
import { readStored, writeStored } from './storage.ts';

let isMasking: boolean | undefined;
const changes = new EventTarget();

export function setMasking(next: boolean): void {
  isMasking = next;
  writeStored('localStorage', 'mask', next ? 'on' : null);
  changes.dispatchEvent(new Event('change'));
}

/** Whether values and boot files stay hidden until they are clicked, as on a shared screen. */
export function useMasking(): boolean {
  const [, render] = useState({});
  useLayoutEffect(() => {
    const follow = () => render({});
    changes.addEventListener('change', follow);
    return () => changes.removeEventListener('change', follow);
  }, []);
  isMasking ??= readStored('localStorage', 'mask') !== null;
  return isMasking;
}
