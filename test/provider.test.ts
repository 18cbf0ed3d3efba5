import { describe, expect, test } from 'vitest';
import { AGENT_PACKAGE, BUILD_FLAGS, missingGo } from '../release/go.ts';
import { GO_LIMIT_MS, OTHER_PACKAGES, PROVIDER_PACKAGES, runGo } from './harness/go.ts';
import { skipFor } from './skips.ts';

// Go's own checks of the provider. They are not in `npm test`, because the plugin framework compiles for a minute.

describe("the provider's Go code", { ...skipFor(missingGo), timeout: GO_LIMIT_MS }, () => {
  test('passes go vet', async () => {
    expect(await runGo('go', 'vet', ...BUILD_FLAGS, ...PROVIDER_PACKAGES)).toBe('');
  });

  test('passes go test', async () => {
    expect(await runGo('go', 'test', ...BUILD_FLAGS, '-vet=off', ...PROVIDER_PACKAGES)).toMatch(/^ok/m);
  });

  test('adds no module to the agent, or to what `npm test` compiles', async () => {
    expect(OTHER_PACKAGES).toContain(AGENT_PACKAGE);
    const imported = await runGo('go', 'list', '-deps', '-test', ...OTHER_PACKAGES);
    expect(imported).not.toMatch(/hashicorp|grpc|^golang\.org\/x\/|integrations\/provider/m);
  });
});
