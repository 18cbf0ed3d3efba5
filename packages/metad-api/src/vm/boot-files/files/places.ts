import { isList, isYamlMap, type Value } from './value.ts';

// A message about a boot file says where the mistake is, and never what is written there. The file may have secrets, and
// the message goes to terminals and logs.

/** The names and indexes that lead to a value in a file. */
export type Key = readonly (string | number)[];

/** Describes a key for a message, as in `line 7: ethernets.lan.routes[0]`. */
export type Locate = (key: Key) => string;

/** The place of a field or a list item. */
export interface Place {
  readonly line: number;
  /** Its name or index, as a message may show it. */
  readonly shown: string | number;
}

/** The places of the fields or items of each map and list of a file. */
export type Places = ReadonlyMap<Value, ReadonlyMap<string | number, Place>>;

/**
 * Returns a map's key for a message. YAML takes parts of an unquoted value for keys, as in `{password: ab,cd}`. So a key
 * is shown only if it looks like a name, and has a colon after it.
 */
export function shownName(name: string, hasColon: boolean): string {
  return hasColon && /^[\w.-]{1,60}$/.test(name) ? name : '(key)';
}

/** Appends a name or an index to a path such as `ethernets.lan`. */
export function pathOf(parent: string, step: string | number): string {
  if (typeof step === 'number') return `${parent}[${step}]`;
  return parent === '' ? step : `${parent}.${step}`;
}

/** A key that the file does not have is shown as it is, with the line of its parent. */
export function locator(root: Value, places: Places): Locate {
  return (key) => {
    let [value, path, line]: [Value | undefined, string, number | undefined] = [root, '', undefined];
    for (const step of key) {
      const place: Place | undefined = value === undefined ? undefined : places.get(value)?.get(step);
      value = isYamlMap(value) ? value.get(String(step)) : isList(value) ? value[Number(step)] : undefined;
      path = pathOf(path, place?.shown ?? step);
      line = place?.line ?? line;
    }
    return line === undefined ? path : `line ${line}: ${path}`;
  };
}

export function lineOf(text: string, offset: number): number {
  return text.slice(0, offset).split('\n').length;
}
