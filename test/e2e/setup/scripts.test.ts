import { execFileSync, spawnSync } from 'node:child_process';
import { globSync } from 'node:fs';
import fc from 'fast-check';
import { expect, test } from 'vitest';
import { commandOf } from '../../../packages/cluster-api/src/tools/metadctl/bootstrap/machine.ts';
import { ROOT } from '../../parts.ts';
import { skipFor } from '../../skips.ts';

const WITH_SHELLCHECK = skipFor(
  spawnSync('shellcheck', ['--version']).status === 0 ? null : 'shellcheck is missing',
);

test.for(['packages/*/src/**/*.sh', 'release/**/{postinst,prerm,postrm}'])(
  'shellcheck accepts %s, which run as root',
  WITH_SHELLCHECK,
  (pattern) => {
    const files = globSync(pattern, { cwd: ROOT });
    expect(files).not.toEqual([]);
    expect(spawnSync('shellcheck', files, { cwd: ROOT, encoding: 'utf8' })).toMatchObject({
      stdout: '',
      status: 0,
    });
  },
);

test("any value reaches a script unchanged, through the user's shell", () => {
  const unit = fc.constantFrom(...' \'"\\$`\n;#*~%=-é', '$(echo x)');
  fc.assert(
    fc.property(fc.string({ unit }), fc.constantFrom('sh', 'bash'), (VALUE, shell) => {
      const command = commandOf('printf \'%s\' "$VALUE"', { VALUE });
      expect(
        execFileSync(shell, ['-c', command], { encoding: 'utf8', stdio: ['ignore', 'pipe', 'inherit'] }),
      ).toBe(VALUE);
    }),
  );
});
