import { existsSync } from 'node:fs';
import { fileURLToPath } from 'node:url';

// Older versions of Node.js must be able to run this file, to print which version is needed. So it uses plain syntax, and
// imports the program after the check. On Node.js 20, the SQLite addon would end the process without a message.

const MINIMUM = [26, 9];
const EARLY_SIGNAL_MS = 100;

/** Runs the bundled program `name`, `metad` or `metadctl`, in this process. */
export async function run(name) {
  const [major, minor] = process.versions.node.split('.').map(Number);
  if (major < MINIMUM[0] || (major === MINIMUM[0] && minor < MINIMUM[1])) {
    const advice = existsSync(new URL('../src', import.meta.url))
      ? 'A checkout contains the right version. At its top, run: export PATH="$PWD/node_modules/.bin:$PATH"\n'
      : '';
    process.stderr.write(
      `${name} needs Node.js ${MINIMUM.join('.')} or later; this is ${process.versions.node}.\n${advice}`,
    );
    process.exitCode = 1;
    return;
  }
  if (!existsSync(new URL(`../dist/${name}.js`, import.meta.url))) {
    process.stderr.write(`${name} is not built yet: run "npm run build" at the top of the checkout.\n`);
    process.exitCode = 1;
    return;
  }
  disableDebuggerSignal();
  keepCompiledCode();
  await import(`../dist/${name}.js`);
}

/**
 * By default, SIGUSR1 makes Node.js open its debugger, which gives every local user the secrets of this process. A listener
 * replaces that default however the program was started. The flag `--disable-sigusr1` would depend on each launcher.
 */
function disableDebuggerSignal() {
  process.on('SIGUSR1', () => undefined);
  const hasInspectFlag = [...process.execArgv, process.env.NODE_OPTIONS].join(' ').includes('--inspect');
  if (hasInspectFlag || !process.features.inspector) return;
  // A signal may have arrived before the listener existed. Node.js handles that signal on another thread, so wait for it.
  // It opens the debugger a second time while polling for I/O, which comes before `setImmediate`.
  setTimeout(() => setImmediate(closeDebugger), EARLY_SIGNAL_MS).unref();
}

function closeDebugger() {
  const inspector = process.getBuiltinModule('node:inspector');
  if (inspector.url() !== undefined) inspector.close();
}

/**
 * Makes Node.js save compiled code next to the bundle, where only its owner can write. Without write permission, a start is
 * only slower. The environment variables are for the other threads.
 */
function keepCompiledCode() {
  process.env.NODE_COMPILE_CACHE ??= fileURLToPath(new URL('../dist/.compiled', import.meta.url));
  process.env.NODE_COMPILE_CACHE_PORTABLE ??= '1';
  process.getBuiltinModule('node:module').enableCompileCache();
}
