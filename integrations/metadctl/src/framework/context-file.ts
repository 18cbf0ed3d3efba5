import { existsSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { homeFolder, readUserText, reasonOf } from '@metad/cluster-api/internal';
import { createDirectory, writeDurably } from '@metad/kv-store/internal';
import { loadAll } from 'js-yaml';
import type { Document } from 'yaml';
import { z } from 'zod';
import { CommandError, failingAs, notFound } from './command-error.ts';

/** A context: the saved options for the connection to one cluster, as in kubectl. Files have absolute paths. */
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

/** The user's file with contexts, by default ~/.config/metadctl.yaml. Changes keep the comments in it. */
export class ContextFile {
  readonly path: string;
  readonly current: string | null;
  readonly contexts: ReadonlyMap<string, Context>;
  readonly #text: string;

  /** Throws a CommandError if the file is invalid. A missing file has no contexts. */
  constructor() {
    this.path = process.env.METADCTL_CONFIG || join(homeFolder(), '.config', 'metadctl.yaml');
    try {
      this.#text = existsSync(this.path) ? readUserText(this.path) : '';
      const { current, contexts } = CONTENT.parse(loadAll(this.#text)[0] ?? {});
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
    const advice = known === '' ? 'create one with metadctl context add' : `the saved contexts are ${known}`;
    throw notFound(`${this.path} has no context ${JSON.stringify(name)}; ${advice}`);
  }

  set(name: string, context: Context): Promise<void> {
    return this.#change((document) => document.setIn(['contexts', name], document.createNode(context)));
  }

  /** Saves a context and makes it the current one, in one write. */
  setAndUse(name: string, context: Context): Promise<void> {
    return this.#change((document) => {
      document.setIn(['contexts', name], document.createNode(context));
      document.set('current', name);
    });
  }

  use(name: string | null): Promise<void> {
    return this.#change((document) => document.set('current', name));
  }

  remove(name: string): Promise<void> {
    return this.#change((document) => {
      document.deleteIn(['contexts', name]);
      if (this.current === name) document.delete('current');
    });
  }

  async #change(edit: (document: Document) => void): Promise<void> {
    // This library keeps comments. Only the commands that change the file wait for it to load.
    const yaml = await import('yaml');
    // Without quotes, a reader of YAML 1.1 would take a name such as `off` for a boolean.
    const options = { compat: 'yaml-1.1' };
    const parsed = yaml.parseDocument(this.#text, options);
    const document = parsed.contents === null ? new yaml.Document({}, options) : parsed;
    edit(document);
    failingAs(`cannot write ${this.path}`, () => {
      createDirectory(dirname(this.path), 'the folder', 0o777);
      writeDurably(this.path, document.toString());
    });
  }
}
