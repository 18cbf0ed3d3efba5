import type { Random } from '@metad/raft-core/simulation';
import type { Condition, Edit, Input, Output, Values } from './checker.ts';

/** An HTTP request, and its meaning in the model. */
export interface TreeRequest {
  readonly input: Input;
  readonly port: 'manage' | 'cluster' | 'metadata';
  readonly method: string;
  readonly target: string;
  readonly headers?: Readonly<Record<string, string>>;
  readonly body?: unknown;
  /** Converts the body of a successful read. */
  readonly parse?: (text: string) => Values;
}

/** Few and nested, so that writes conflict, and hide and reveal values. `/a-b` sorts between `/a` and `/a/x`. */
const PATHS = ['/a', '/a/x', '/a/x/y', '/a/y', '/a-b', '/a-b/x'];
const METHODS = { merge: 'put', replace: 'post', delete: 'delete' } as const;

function flatten(path: string, document: unknown): Values {
  if (typeof document === 'string') return { [path]: document };
  return Object.assign(
    {},
    ...Object.entries(Object(document)).map(([name, child]) => flatten(`${path}/${name}`, child)),
  );
}

export function readTree(path: string, query = ''): TreeRequest {
  return {
    input: { kind: 'readTree', path },
    port: 'manage',
    method: 'GET',
    target: `/v1/data${path}${query}`,
    parse: (text) => flatten(path, JSON.parse(text)),
  };
}

export const READ_ALL: TreeRequest = {
  input: { kind: 'readStored', path: '' },
  port: 'cluster',
  method: 'GET',
  target: '/read-all',
  parse: (text) => Object.fromEntries(JSON.parse(text).OK.map(({ k, v }: Values) => [`/${k}`, v])),
};

/** Generates random requests. Conditions use recent responses, so that many of them hold. */
export class Workload {
  readonly #random: Random;
  readonly #seen: Record<string, string> = {};
  readonly #acknowledged: TreeRequest[] = [];
  #version: number;
  #counter = 0;

  constructor(random: Random, firstVersion: number) {
    this.#random = random;
    this.#version = firstVersion;
  }

  observe(request: TreeRequest, { status, version, values }: Output): void {
    this.#version = version ?? this.#version;
    if (status !== 'ok') return;
    Object.assign(this.#seen, values, ...(request.input.edits ?? []).map((edit) => edit.values));
    if (request.input.key !== undefined) this.#acknowledged.push(request);
  }

  next(): TreeRequest {
    if (this.#random.chance(0.4)) return this.#read(this.#pick(PATHS));
    if (this.#acknowledged.length > 0 && this.#random.chance(0.1)) return this.#pick(this.#acknowledged);
    const write = this.#pick([() => this.#writeTree(), () => this.#batch(), () => this.#writeKey()])();
    if (this.#random.chance(0.1)) return write;
    const key = this.#unique();
    return {
      ...write,
      input: { ...write.input, key },
      headers: { ...write.headers, 'Idempotency-Key': key },
    };
  }

  #read(path: string): TreeRequest {
    const atVersion = this.#version;
    return this.#pick<TreeRequest>([
      READ_ALL,
      readTree(''),
      readTree(path),
      { ...readTree(path), port: 'metadata', target: `${path}?consistency=linearizable` },
      { ...readTree(path, `?version=${atVersion}`), input: { kind: 'readTree', path, atVersion } },
      {
        ...readTree(path, '?hidden=true'),
        input: { kind: 'readStored', path },
        parse: (text) => JSON.parse(text).leaves,
      },
      {
        input: { kind: 'readKey', path },
        port: 'cluster',
        method: 'POST',
        target: '/read',
        body: path,
        parse: (text) => flatten(path, JSON.parse(text).OK || {}),
      },
    ]);
  }

  #writeKey(): TreeRequest {
    const [path, value] = [this.#pick(PATHS), this.#unique()];
    const [edit, body]: [Edit, unknown] = this.#random.chance(0.7)
      ? [{ kind: 'merge', path, values: { [path]: value } }, { Put: { key: path, value } }]
      : [{ kind: 'deleteKey', path }, { Del: { key: path } }];
    return {
      input: { kind: 'write', edits: [edit] },
      port: 'cluster',
      method: 'POST',
      target: '/write',
      body,
    };
  }

  #writeTree(): TreeRequest {
    const { edit, method, target, body } = this.#edit();
    const { path } = edit;
    const [conditions, headers] = this.#pick<[Condition[], Record<string, string>]>([
      [[], {}],
      [[{ path, absent: true }], { 'If-None-Match': '*' }],
      [[{ path, present: true }], { 'If-Match': '*' }],
      [[{ path, version: this.#version }], { 'If-Match': `"${this.#version}"` }],
    ]);
    return {
      input: { kind: 'write', isStrict: true, conditions, edits: [edit] },
      port: 'manage',
      method: method.toUpperCase(),
      target,
      headers,
      body,
    };
  }

  #batch(): TreeRequest {
    const conditions = Array.from({ length: this.#random.below(3) }, () => this.#condition());
    const items = Array.from({ length: 1 + this.#random.below(3) }, () => this.#edit());
    return {
      input: { kind: 'write', isStrict: true, conditions, edits: items.map(({ edit }) => edit) },
      port: 'manage',
      method: 'POST',
      target: '/v1/batch',
      body: {
        if: conditions,
        do: items.map(({ method, target, body }) => ({ [method]: target, value: body })),
      },
    };
  }

  #condition(): Condition {
    const path = this.#pick(PATHS);
    if (this.#random.chance(0.5)) return { path, equals: this.#seen[path] ?? 'none' };
    return this.#pick<Condition>([
      { path, absent: true },
      { path, present: true },
      { path, version: this.#version },
    ]);
  }

  #edit() {
    const [kind, path] = [this.#pick(['merge', 'merge', 'replace', 'delete'] as const), this.#pick(PATHS)];
    const document = this.#random.chance(0.7) ? this.#unique() : { x: this.#unique(), y: this.#unique() };
    const body = kind === 'delete' ? undefined : document;
    return {
      edit: { kind, path, values: flatten(path, body) },
      method: METHODS[kind],
      target: `/v1/data${path}`,
      body,
    };
  }

  #unique(): string {
    this.#counter += 1;
    return `v${this.#counter}`;
  }

  #pick<T>(items: readonly T[]): T {
    return this.#random.pick(items) as T;
  }
}
