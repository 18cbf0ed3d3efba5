import { execFileSync, spawnSync } from 'node:child_process';
import { globSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { commandOf } from '../../../integrations/metadctl/src/setup/machine.ts';
import { ROOT } from '../../runner/parts.ts';
import { skipFor } from '../../runner/skips.ts';

const WITH_SHELLCHECK = skipFor(
  spawnSync('shellcheck', ['--version']).status === 0 ? null : 'shellcheck is missing',
);

test.for(['integrations/metadctl/src/**/*.sh', 'release/**/{postinst,prerm,postrm}'])(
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

test.for([
  ['sync without -d or -f, which flushes every mount with the Rust coreutils', /^[^#\n]*\bsync (?!-[df] )/m],
  ['the test program, which ignores ACLs with the Rust coreutils', /runuser .*-- (test|\[) /],
  ['apt-get without suspending needrestart', /^(?!.*export [^\n]*NEEDRESTART_SUSPEND=1).*apt-get install/s],
] as const)('no script runs %s', ([, pattern]) => {
  const scripts = globSync(join(ROOT, 'integrations/metadctl/src/**/*.sh'));
  expect(scripts.filter((file) => pattern.test(readFileSync(file, 'utf8')))).toEqual([]);
});

test("the override for needrestart excludes only the node, and keeps the distribution's overrides", () => {
  const program = `
    $nrconf{override_rc} = { qr(^dbus) => 0 };
    defined(do shift) or die;
    for $unit (@ARGV) { print "$unit " if grep { $unit =~ $_ && !$nrconf{override_rc}{$_} } keys %{$nrconf{override_rc}} }`;
  const units = ['dbus.service', 'metad.service', 'metad-agent.service'];
  const file = join(ROOT, 'release/debian/needrestart.conf');
  expect(execFileSync('perl', ['-e', program, file, ...units], { encoding: 'utf8' })).toBe(
    'dbus.service metad.service ',
  );
});

test("any value reaches a script unchanged, through the user's shell", async () => {
  const unit = fc.constantFrom(...' \'"\\$`\n;#*~%=-é', '$(echo x)');
  await fc.assert(
    fc.property(fc.string({ unit }), fc.constantFrom('sh', 'bash'), (VALUE, shell) => {
      const command = commandOf('printf \'%s\' "$VALUE"', { VALUE });
      expect(
        execFileSync(shell, ['-c', command], { encoding: 'utf8', stdio: ['ignore', 'pipe', 'inherit'] }),
      ).toBe(VALUE);
    }),
  );
});
