import { existsSync } from 'node:fs';
import { CACHE, install } from './debian.ts';
import { sh } from './shell.ts';

// Guest agents that Debian 12 lacks. They stay in the cache for the next run.

const AFTERBURN_VERSION = '5.11.0';

/** Returns the path of Afterburn. Its first build takes minutes, even without optimization, and needs Rust 1.88. */
export async function buildAfterburn(): Promise<string> {
  const root = `${CACHE}/afterburn-${AFTERBURN_VERSION}`;
  const program = `${root}/bin/afterburn`;
  if (existsSync(program)) return program;
  await install('gcc', 'libc6-dev', 'libssl-dev', 'pkg-config');
  await sh(
    `CARGO_PROFILE_DEV_DEBUG=false nice cargo install afterburn --version ${AFTERBURN_VERSION} --locked --debug --root ${root}`,
  );
  return program;
}

/** Returns a folder for `chroot`, with systemd-imds of Debian unstable and its libraries. Callers must not change it. */
export async function unpackSystemdImds(): Promise<string> {
  const root = `${CACHE}/systemd-imds`;
  if (existsSync(root)) return root;
  // With its own sources and an empty status, apt leaves this machine's lists alone, and downloads every dependency.
  await sh(`
    rm -rf ${root}.new; mkdir -p ${root}.new/{apt/lists/partial,dev,proc,run,sys}; cd ${root}.new/apt
    echo 'deb [signed-by=/usr/share/keyrings/debian-archive-keyring.gpg] http://deb.debian.org/debian sid main' > sid.list
    touch status
    apt="apt-get -o Dir::Etc::SourceList=$PWD/sid.list -o Dir::Etc::SourceParts=/dev/null -o Dir::Cache=$PWD"
    apt="$apt -o Dir::State::Lists=$PWD/lists -o Dir::State::Status=$PWD/status"
    $apt update
    $apt install -y --download-only --no-install-recommends systemd-imds systemd-standalone-sysusers
    for file in archives/*.deb; do dpkg --extract $file ..; done
    cd ..; rm -r apt; ln -s usr/lib usr/lib64 .
    mv ${root}.new ${root}`);
  return root;
}
