import { existsSync, mkdirSync, readFileSync } from 'node:fs';
import { homedir } from 'node:os';
import { dirname, join } from 'node:path';
import { Document, parseDocument } from 'yaml';
import { z } from 'zod';
import { reasonOf } from '../../base/process/reason.ts';
import { writeDurably } from '../../base/process/text-file.ts';
import { CommandError, EXIT } from './command-error.ts';

/** How to reach a cluster. The names are those of the options. Files have absolute paths. */
const CONTEXT = z.strictObject({
  endpoints: z.string(),
  token_file: z.string().optional(),
  ca: z.string().optional(),
  cert: z.string().optional(),
  key: z.string().optional(),
  insecure: z.literal(true).optional(),
});
export type Context = z.output<typeof CONTEXT>;

const CONTENT = z.strictObject({
  /** The context that commands use by default. */
  current: z.string().nullish(),
  contexts: z.record(z.string(), CONTEXT).nullish(),
});

/** The user's file with contexts. Changes keep the comments in it. */
export class ContextFile {
  readonly path: string;
  readonly current: string | null;
  readonly contexts: ReadonlyMap<string, Context>;
  readonly #document: Document;

  /** Throws a CommandError if the file is invalid. A missing file has no contexts. */
  constructor() {
    this.path = process.env.METADCTL_CONFIG || join(homedir(), '.config', 'metadctl.yaml');
    try {
      const text = existsSync(this.path) ? readFileSync(this.path, 'utf8') : '';
      const document = parseDocument(text);
      if (document.errors[0] !== undefined) throw document.errors[0];
      const { current, contexts } = CONTENT.parse(document.toJS() ?? {});
      this.#document = document.contents === null ? new Document({}) : document;
      this.current = current ?? null;
      this.contexts = new Map(Object.entries(contexts ?? {}));
    } catch (error) {
      const reason = error instanceof z.ZodError ? z.prettifyError(error) : reasonOf(error);
      throw new CommandError(
        `cannot use the contexts in ${this.path}: ${reason.replaceAll(/\s*\n\s*/g, ' ')}`,
      );
    }
  }

  /** Throws a CommandError if there is no context of this name. */
  get(name: string): Context {
    const context = this.contexts.get(name);
    if (context !== undefined) return context;
    const known = [...this.contexts.keys()].join(', ');
    const advice = known === '' ? 'make one with metadctl context add' : `it has ${known}`;
    throw new CommandError(`${this.path} has no context ${JSON.stringify(name)}; ${advice}`, EXIT.notFound);
  }

  set(name: string, context: Context): void {
    this.#document.setIn(['contexts', name], this.#document.createNode(context));
    this.#save();
  }

  use(name: string | null): void {
    this.#document.set('current', name);
    this.#save();
  }

  remove(name: string): void {
    this.#document.deleteIn(['contexts', name]);
    if (this.current === name) this.#document.delete('current');
    this.#save();
  }

  #save(): void {
    try {
      mkdirSync(dirname(this.path), { recursive: true });
      writeDurably(this.path, this.#document.toString());
    } catch (error) {
      throw new CommandError(`cannot write ${this.path}: ${reasonOf(error)}`);
    }
  }
}
