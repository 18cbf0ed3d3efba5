import { isUtf8 } from 'node:buffer';
import { isIPv4 } from 'node:net';
import type { Version } from '@metad/kv-store';
import type { StateView } from '@metad/kv-store/internal';
import { type Answer, answerOf } from '../../../core/http/answer.ts';
import { NO_STORE, tagHeaders } from '../../../core/http/headers.ts';
import { CONTENT_TYPE } from '../../../core/http/negotiate.ts';
import type { AnswerAssembler } from '../../../core/read/answer-assembler.ts';
import type { AnswerCache } from '../../../core/read/answer-cache.ts';
import { isEmbedded, type MetadataQuery } from '../../../core/read/answer-keys.ts';
import type { BootReader } from '../../../core/read/cached-reader.ts';
import { partOf } from '../../../core/read/fragment.ts';
import { MISSING } from '../../../core/read/uncached-read.ts';
import { fileDocument } from '../../../core/render/document.ts';
import { formKeyOf, problemAnswer, renderDocument } from '../../../core/render/render.ts';
import type { Boot } from '../../../core/view/boot-views.ts';
import { findBootFile, RecentSeeds } from '../boot-files.ts';
import { mayShowIpv4 } from '../views/ec2.ts';
import { decidingFilesOf } from '../views/find.ts';

/** Serves the boot files of hosts. They depend on no data, so a read needs neither the guest's rules nor its mapping. */
export class BootFileReader implements BootReader {
  readonly #cache: AnswerCache;
  readonly #assembler: AnswerAssembler;
  readonly #seeds = new RecentSeeds();
  /** Numbers the fragments that only one host gets. Only the host's cached response refers to such a fragment. */
  #ownFragments = 0;

  constructor(cache: AnswerCache, assembler: AnswerAssembler) {
    this.#cache = cache;
    this.#assembler = assembler;
  }

  read(question: MetadataQuery, view: StateView, version: Version): Answer | null {
    const { client, path, form, response } = question;
    const { boot, derived } = client.hostGrantIn(view);
    if (client.name === null || boot === undefined) return null;
    if (response !== undefined) response.access = 'own';
    if (boot.ipv4 === '' && mayShowIpv4(path)) return this.#render(question, boot, view, ipv4Of(question));

    const cache = this.#cache;
    const sharedKey = sharedKeyOf(boot, question);
    let part = sharedKey === null ? undefined : cache.fragment(sharedKey, version)?.part;
    if (part === undefined) {
      const key = sharedKey ?? String(++this.#ownFragments);
      part = cache.setFragment(key, partOf(this.#render(question, boot, view)), version, []);
    }
    const source = derived?.branch ?? null;
    cache.setAnswer(question, part.fragment, { client: client.name, source, access: 'own', version });
    return this.#assembler.whole(part, form, version);
  }

  /**
   * A boot file is sent as it is, whatever format the client accepts. `ipv4` replaces the host's address. It changes
   * without a new version, so the response then has no ETag.
   */
  #render(question: MetadataQuery, boot: Boot, view: StateView, ipv4?: string): Answer {
    const version = view.version();
    const { form, path } = question;
    const file = findBootFile(view.registry(), boot, path, this.#seeds, ipv4);
    if (file === null) return problemAnswer(MISSING, form, version);
    const headers = ipv4 === undefined ? tagHeaders(version, form.format) : NO_STORE;
    if (isEmbedded(question)) {
      const body = renderDocument(fileDocument(Buffer.from(file)), form);
      return answerOf({ form, version, headers, body });
    }
    const body = typeof file === 'string' || isUtf8(file) ? file.toString() : [file];
    const contentType = typeof body === 'string' ? CONTENT_TYPE.text : 'application/octet-stream';
    return { ...answerOf({ form, version, headers, body }), contentType };
  }
}

/**
 * Returns the cache key of a response that several hosts may share, such as the `user-data` of a profile. Null if the
 * response depends on the host.
 */
function sharedKeyOf(boot: Boot, question: MetadataQuery): string | null {
  const { form, path } = question;
  const deciding = decidingFilesOf(path);
  if (deciding === null) return null;
  // A file's owner, name and version identify its content.
  const files = boot.files.filter(({ name }) => deciding.includes(name));
  return JSON.stringify([files, formKeyOf(form), path, isEmbedded(question)]);
}

/** A host without an IPv4 address is shown the address that its guest has used. Such a response is never cached. */
function ipv4Of({ guestAddress }: MetadataQuery): string | undefined {
  return guestAddress !== undefined && isIPv4(guestAddress) ? guestAddress : undefined;
}
