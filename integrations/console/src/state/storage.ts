type StorageArea = 'sessionStorage' | 'localStorage';

/** The key contains the page's path, because one proxy may serve several clusters, each below its own path. */
const keyOf = (name: string): string => `metad ${location.pathname} ${name}`;

/** Returns null if nothing is stored, or if the browser forbids storage. */
export function readStored(area: StorageArea, name: string): string | null {
  try {
    return window[area].getItem(keyOf(name));
  } catch {
    return null;
  }
}

/** Null removes the entry. Without storage, the console works until the page is reloaded. */
export function writeStored(area: StorageArea, name: string, value: string | null): void {
  try {
    if (value === null) window[area].removeItem(keyOf(name));
    else window[area].setItem(keyOf(name), value);
  } catch (error) {
    console.warn(`the browser does not store the ${name}`, error);
  }
}
