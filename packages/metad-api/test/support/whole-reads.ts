import type { StateView } from '@metad/kv-store';
import type { Form } from '../../src/http/negotiate.ts';
import type { ReadResult } from '../../src/render/read-result.ts';
import { renderResult } from '../../src/render/render.ts';
import { finish } from '../../src/steps.ts';
import type { Entitlement } from '../../src/view/entitlements.ts';
import { LeafReader, METADATA_LIMITS } from '../../src/view/leaf-reader.ts';
import { readMetadata } from '../../src/view/metadata-read.ts';

/** Reads what a client sees at a path, in one turn. */
export function readWhole(view: StateView, entitlement: Entitlement, path: string): ReadResult {
  return finish(readMetadata(new LeafReader(view, METADATA_LIMITS), entitlement, path));
}

/** Renders a result, in one turn. */
export function renderWhole(found: Exclude<ReadResult, { type: 'missing' }>, form: Form): string {
  return [...renderResult(found, form)].join('');
}
