type Place = 'sessionStorage' | 'localStorage';

/** One proxy may serve several clusters, each below its own path. */
const keyOf = (name: string): string => `metad ${location.pathname} ${name}`;

/** Returns null if nothing is stored, or if the browser forbids storage. */
export function recall(place: Place, name: string): string | null {
  try {
    return window[place].getItem(keyOf(name));
  } catch {
    return null;
  }
}

/** Null removes the entry. Without storage, the console works until the page is reloaded. */
export function store(place: Place, name: string, value: string | null): void {
  try {
    if (value === null) window[place].removeItem(keyOf(name));
    else window[place].setItem(keyOf(name), value);
  } catch (error) {
    console.warn(`the browser does not store the ${name}`, error);
  }
}
