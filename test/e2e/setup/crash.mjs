// Kills metadctl at the first step that matches $CRASH_AT and has not been its end before. So each run gets one step further.
// The steps are the moments before and after a file gets its name, and before a program is started.
import childProcess from 'node:child_process';
import { hash } from 'node:crypto';
import fs from 'node:fs';
import { syncBuiltinESMExports } from 'node:module';
import { basename } from 'node:path';

const { CRASH_AT, LAB, MACHINE } = process.env;

function reach(what) {
  const step = `${MACHINE} ${what}\n`;
  if (!new RegExp(CRASH_AT).test(step) || fs.readFileSync(`${LAB}/crashes`, 'utf8').includes(step)) return;
  fs.appendFileSync(`${LAB}/crashes`, step);
  process.kill(process.pid, 'SIGKILL');
}

if (CRASH_AT) {
  for (const name of ['linkSync', 'renameSync']) {
    const real = fs[name];
    fs[name] = (from, to) => {
      // These two are written several times.
      const keys =
        fs.readFileSync(from, 'utf8').match(/founded_on|^ *"?cluster"?:|"(unfinished|invitation)"/gm) ?? [];
      const file = `${basename(to).replace(/\.[\da-f-]{36}$|.*(?=\.backup)/, '')} ${keys.join('').replace(/[\s":]/g, '')}`;
      reach(`before ${file}`);
      real(from, to);
      reach(`after ${file}`);
    };
  }
  const { spawn } = childProcess;
  childProcess.spawn = (program, args, options) => {
    // The holder of a lock has another name in each run.
    const words = args.join().replace(/[\da-f-]{36} process \d+/, '');
    const start = args.at(-1)?.includes('enable --now --quiet metad ') ? ` to start ${args.at(-2)}` : '';
    reach(`runs ${program} ${args[0]} ${hash('md5', words)}${start}`);
    return spawn(program, args, options);
  };
  syncBuiltinESMExports();
}
