import type { StateView } from '@metad/kv-store/internal';
import type { Form } from '../../src/core/http/negotiate.ts';
import type { ReadResult } from '../../src/core/render/read-result.ts';
import { renderResult } from '../../src/core/render/render.ts';
import { finish } from '../../src/core/steps.ts';
import type { Entitlement } from '../../src/core/view/entitlements.ts';
import { LeafReader, METADATA_LIMITS } from '../../src/core/view/leaf-reader.ts';
import { readMetadata } from '../../src/core/view/metadata-read.ts';
import { BOOT_VIEWS } from '../../src/vm/boot-files/boot-files.ts';

/** Reads what a client sees at a path, in one turn. */
export function readWhole(view: StateView, entitlement: Entitlement, path: string): ReadResult {
  return finish(readMetadata(new LeafReader(view, METADATA_LIMITS), entitlement, path, BOOT_VIEWS));
}

/** Renders a result, in one turn. */
export function renderWhole(found: Exclude<ReadResult, { type: 'missing' }>, form: Form): string {
  return [...renderResult(found, form)].join('');
}
