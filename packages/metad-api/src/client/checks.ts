// Checks of a caller's arguments. A JavaScript program can pass anything, and a value that is silently converted can
// destroy data: a `Map` becomes `{}` in JSON, and replacing a branch with `{}` deletes the branch.

import { MetadError } from './metad-error.ts';

export type Rule = readonly [expected: string, holds: (value: unknown) => boolean];

const matches = (pattern: RegExp) => (value: unknown) =>
  ['string', 'number', 'bigint', 'boolean'].includes(typeof value) && pattern.test(String(value));
const isText = (value: unknown): boolean => typeof value === 'string' && value.isWellFormed();
const isDecimal = (value: unknown): boolean => typeof value === 'string' && /^\d+(?:\.\d+)?$/.test(value);
const isVersion = matches(/^\d+$/);
const isHeaderValue = matches(/^[\t -~\x80-\xff]*$/);
const isPromise = (value: unknown): boolean => typeof Object(value).then === 'function';
const isPem = (value: unknown): boolean =>
  ArrayBuffer.isView(value) || (isText(value) && String(value).includes('-----BEGIN'));

export const TEXT: Rule = ['a string of valid Unicode', isText];
export const TEXTS: Rule = ['an array of strings', (list) => Array.isArray(list) && [...list].every(isText)];
export const SCALAR: Rule = [
  'a string or a finite number',
  (value) => Number.isFinite(value) || ['string', 'bigint', 'boolean'].includes(typeof value),
];
export const AMOUNT: Rule = ['a number of at least 0', (value) => typeof value === 'number' && value >= 0];
export const VERSION: Rule = ['a version number', (value) => typeof value !== 'bigint' && isVersion(value)];
export const FLAG: Rule = ['true or false', (value) => !value || matches(/^(?:true|1)$/)(value)];
export const FUNCTION: Rule = ['a function', (value) => typeof value === 'function'];
export const OBJECT: Rule = [
  'an object',
  (value) => (tagOf(value) === 'Object' || isPlain(value)) && !isPromise(value),
];
export const FIELDS: Rule = ['an object with data fields', hasFields];
export const HEADER_VALUE: Rule = ['a string that is valid in an HTTP header', isHeaderValue];
export const LEASE: Rule = ['a lease', (value) => matches(/^\d+\/[!-~]+$/)(Object(value).id)];
export const HEADERS: Rule = [
  'an object of valid HTTP header names and values',
  (headers) =>
    !headers ||
    (hasFields(headers) &&
      Object.entries(Object(headers)).every(
        ([name, value]) => /^[\w!#$%&'*+.^`|~-]+$/.test(name) && [value].flat().every(isHeaderValue),
      )),
];
export const TLS: Rule = [
  'an object whose ca, cert and key are the contents of PEM files, not their names',
  (tls) =>
    !tls ||
    (hasFields(tls) &&
      ['ca', 'cert', 'key']
        .flatMap((name) => Object(tls)[name] || [])
        .every((one) => isPem(one) || isPem(Object(one).pem))),
];

export function oneOf(...words: readonly string[]): Rule {
  return [words.map((word) => `'${word}'`).join(' or '), (value) => words.some((word) => word === value)];
}

const COMMON_OPTIONS: Readonly<Record<string, Rule>> = {
  signal: ['an AbortSignal', (value) => typeof Object(value).addEventListener === 'function'],
  timeoutMs: AMOUNT,
  consistency: oneOf('local', 'linearizable'),
  author: ['a string without control characters', matches(/^[\t -~\x80-\uffff]*$/)],
  idempotencyKey: ['1 to 255 visible ASCII characters', matches(/^[!-~]{1,255}$/)],
  onlyIf: [
    "{ version }, 'absent' or 'present'",
    (value) => value === 'absent' || value === 'present' || isVersion(Object(value).version),
  ],
};

/** Options that are meant to prevent or to narrow a write, with their likely misspellings. */
const RESTRICTIONS = [
  /^on\w{0,3}if$|^if(?:_?(?:no|match|version|exists|absent|present)\w*)?$|^(?:prev_?)?version$|^expected$|^cas$/i,
  /^(?:dry(?:_?run)?|preview|network|subs?|keys|children|idempotency_?key|(?:if_?)?lease(?:_?id)?)$/i,
];

/** Returns the value if it follows the rule. The error does not show the value, which may be a secret. */
export function check<T>(name: string, value: T, [expected, holds]: Rule): T {
  if (holds(value)) return value;
  throw new MetadError('invalid', `${name} must be ${expected}, but is ${describe(value)}`);
}

/** Checks the common options and those in `rules`. In the result, null is omitted, and an amount such as `'500'` is a number. */
export function checkOptions<T extends object>(options: T, rules: Readonly<Record<string, Rule>> = {}): T {
  let checked = check('the options', options, OBJECT);
  for (const [name, rule] of Object.entries({ ...COMMON_OPTIONS, ...rules })) {
    const value: unknown = Reflect.get(options, name);
    // A null restriction is more likely the result of a failed read than a request for an unrestricted write.
    if (value === null && name !== 'onlyIf' && name !== 'subs' && rule !== LEASE)
      checked = { ...checked, [name]: undefined };
    else if (rule === AMOUNT && isDecimal(value)) checked = { ...checked, [name]: Number(value) };
    else if (value !== undefined) check(name, value, rule);
  }
  return checked;
}

/** Like `checkOptions`, for the options that a write method has not used itself. */
export function checkWriteOptions<T extends object>(options: T): T {
  const { idempotencyKey: _, ...others } = Object(check('the options', options, OBJECT));
  refuseRestrictions(others);
  return checkOptions(options);
}

/** Throws if one of these unused options would have protected data, had it been supported. */
export function refuseRestrictions(unused: object): void {
  for (const [name, value] of Object.entries(unused)) {
    const isSet = name === 'recursive' ? value === false : (value ?? false) !== false;
    if (isSet && (name === 'recursive' || RESTRICTIONS.some((pattern) => pattern.test(name))))
      throw new MetadError('invalid', `there is no option ${name} here, so nothing was sent`);
  }
}

/** Like `JSON.stringify`, but refuses a value that JSON would lose. Fields that are undefined are left out. */
export function jsonOf(document: unknown): string {
  try {
    return JSON.stringify(document, function (this: object, key, value: unknown) {
      const given: unknown = Reflect.get(this, key);
      const isOmitted = given === undefined && key !== '' && !Array.isArray(this);
      if (isOmitted || (key.isWellFormed() && isFaithful(given, value))) return value;
      const place = key === '' ? 'the value' : `the field ${JSON.stringify(key)}`;
      throw new MetadError(
        'invalid',
        `${place} cannot be sent as JSON without loss: it is ${describe(key.isWellFormed() ? given : key)}`,
      );
    });
  } catch (cause) {
    if (cause instanceof MetadError) throw cause;
    throw new MetadError('invalid', `the value cannot be sent as JSON: ${cause}`, { cause });
  }
}

/** `value` is the result of `toJSON` if `given` has that method. An invalid `Date` returns null from it. */
function isFaithful(given: unknown, value: unknown): boolean {
  if (value === null) return given === null || tagOf(given) !== 'Date';
  if (ArrayBuffer.isView(given)) return false;
  if (Array.isArray(value) || hasFields(value)) return true;
  const scalar: unknown = /^(?:String|Number|Boolean)$/.test(tagOf(value)) ? Object(value).valueOf() : null;
  return typeof scalar === 'boolean' || Number.isFinite(scalar) || isText(scalar);
}

/** An instance of a class is accepted if it has public fields, and is neither a collection nor a promise. */
function hasFields(value: unknown): boolean {
  if (isPlain(value)) return true;
  const isOpaque = tagOf(value) !== 'Object' || Symbol.iterator in Object(value) || isPromise(value);
  return !isOpaque && Object.keys(Object(value)).length > 0;
}

/** Also true for an object from another realm, which has another `Object.prototype`. */
function isPlain(value: unknown): boolean {
  if (typeof value !== 'object' || value === null) return false;
  const prototype = Object.getPrototypeOf(value);
  return prototype === null || Object.hasOwn(prototype, 'isPrototypeOf');
}

function tagOf(value: unknown): string {
  return Object.prototype.toString.call(value).slice('[object '.length, -1);
}

function describe(value: unknown): string {
  if (isPromise(value)) return 'a promise; add the missing await';
  if (value === undefined || value === null || typeof value === 'number') return String(value);
  if (typeof value === 'string')
    return /\n$/.test(value) ? 'a string that ends with a line break' : 'a string that is not valid here';
  if (Array.isArray(value) || isPlain(value))
    return `${Array.isArray(value) ? 'an array' : 'an object'} with other content`;
  return `of type ${typeof value === 'object' ? value.constructor?.name || tagOf(value) : typeof value}`;
}
