import { expect, test } from 'vitest';
import { declarationsOf } from '../../packages/metad-api/src/core/routing/endpoints.ts';
import { namesIn } from '../../packages/metad-api/src/core/routing/schemas.ts';
import { TestNode } from '../../packages/metad-api/test/support/test-node.ts';
import { read } from '../manual/markdown.ts';

// A route refuses the parameters of other routes. So a new parameter must join LATER_PARAMETERS in middleware/target.ts.
test('a parameter that release 0.7.0 has ignored is not refused', async () => {
  const node = new TestNode();
  const { parameters } = JSON.parse(read('test/compatibility/releases/0.7.0/surface.json'));
  const earlier = Object.entries<string>(parameters).flatMap(([route, names]) =>
    route.startsWith('manage ') ? names.split(' ') : [],
  );
  const present = declarationsOf(node.apps.manage.app).flatMap(({ request }) => namesIn(request?.query));
  const added = present.filter((name) => !earlier.includes(name));
  expect(added).toContain('conditions');
  for (const name of new Set(added))
    expect.soft((await node.manage('GET', `/v1/rule?${name}=1`)).status, name).toBe(200);
});
