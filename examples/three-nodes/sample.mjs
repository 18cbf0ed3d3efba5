import { execFile } from 'node:child_process';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';

const SAMPLE = fileURLToPath(new URL('sample', import.meta.url));
const METADCTL = fileURLToPath(new URL('../../packages/cluster-api/bin/metadctl.js', import.meta.url));

/** The sample data could not be loaded. The message contains the reason. */
export class SampleError extends Error {}

const TIMEOUT_MS = 20_000;
const SAMPLE_ADDRESSES = ['10.0.0.11', '10.0.0.12', '10.0.0.21'];

/**
 * Writes the sample data through the manage API at `manageUrl`, if the cluster is empty.
 *
 * @param {string} manageUrl
 * @returns {Promise<boolean>} whether it was written
 */
export async function loadSampleIfEmpty(manageUrl) {
  for (const kind of ['data', 'mapping', 'rule']) {
    const shown = await request(`${manageUrl}/v1/${kind}`, { headers: { accept: 'application/json' } });
    if (Object.keys(JSON.parse(shown)).length > 0) return false;
  }
  // The user's contexts and variables belong to other clusters.
  const env = { METADCTL_CONFIG: '/dev/null', METADCTL_ENDPOINTS: manageUrl };
  try {
    await promisify(execFile)(process.execPath, [METADCTL, 'apply', SAMPLE, '--yes'], { env });
  } catch (error) {
    throw new SampleError(`The sample data could not be loaded: ${error.stderr?.trim() || error.message}`);
  }
  return true;
}

/**
 * Reads `/self` once as each host of the sample, as a VM does when it boots. Otherwise the console would show all hosts
 * as silent. A refusal is harmless here, for example if the user's flags require session tokens.
 *
 * @param {string} metadataUrl
 */
export async function bootSampleHosts(metadataUrl) {
  const read = (address) =>
    request(`${metadataUrl}/self?consistency=linearizable`, { headers: { 'x-forwarded-for': address } });
  await Promise.allSettled(SAMPLE_ADDRESSES.map(read));
}

async function request(url, init) {
  const what = `The sample data could not be loaded: ${init.method ?? 'GET'} ${url}`;
  let response;
  try {
    response = await fetch(url, { ...init, signal: AbortSignal.timeout(TIMEOUT_MS) });
  } catch (error) {
    throw new SampleError(`${what}: ${error.cause?.message ?? error.message}`);
  }
  const text = await response.text();
  if (response.ok) return text;
  throw new SampleError(`${what} was answered ${response.status}: ${text.trim()}`);
}
