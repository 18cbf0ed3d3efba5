#!/bin/sh
# Checks or installs the Debian package on the input, as $ACTION says.
set -e
fail() { echo "$2" >&2; exit "$1"; }
# The check runs the new release, which a file system with noexec would forbid.
parent=/var/cache
if findmnt -no OPTIONS -T $parent | grep -qw noexec; then parent=/usr/lib; fi
dir=$(mktemp -d -p $parent)
trap 'rm -r "$dir"' EXIT
cd "$dir"
cat > metad.deb
echo "$SHA256  metad.deb" | sha256sum --check --quiet
# After a failure, this trap tests whether the package is damaged. Not earlier, because the test takes seconds.
trap '[ $? = 0 ] || dpkg-deb --fsys-tarfile metad.deb > /dev/null 2>&1 || echo --package is truncated or damaged >&2; rm -r "$dir"' EXIT
name=$(dpkg-deb --field metad.deb Package)
[ "$name" = metad ] || fail 1 "--package is $name, not metad; pass metad_VERSION_ARCH.deb"

# Fails if the package does not fit, or its release would not start. Prints its version, and `installed` if it is.
check() {
  version=$(dpkg-deb --field metad.deb Version)
  have=$(dpkg-query --show metad | cut -f 2)
  arch=$(dpkg --print-architecture)
  [ "$(dpkg-deb --field metad.deb Architecture)" = "$arch" ] || fail 1 "this machine needs the package for $arch"
  dpkg --compare-versions "$have" le "$version" || fail 4 "cannot downgrade: this machine has $have, which is newer than $version"
  echo "$version"
  [ "$have" != "$version" ] || [ -n "$(dpkg --audit metad)" ] || { echo installed; exit; }
  chmod 755 .
  dpkg-deb --extract metad.deb new
  runuser -u metad -- new/usr/lib/metad/bin/metad --config /etc/metad/metad.yaml --check > /dev/null
}

# apt writes to a file, so that it continues when the connection breaks. It waits for the lock of dpkg by itself, but not
# for that of its archives. Its exit code does not tell the cause, so this looks for the name of that file.
try_install() {
  until apt-get install -y --reinstall -o DPkg::Lock::Timeout=300 ./metad.deb > log 2>&1; do
    grep -q archives/lock log && [ "$(date +%s)" -lt "$deadline" ] || return 1
    sleep 2
  done
}

if [ "$ACTION" = check ]; then check; exit; fi
# Without NEEDRESTART_SUSPEND, Ubuntu restarts other services of this machine after apt has run.
export DEBIAN_FRONTEND=noninteractive NEEDRESTART_SUSPEND=1
deadline=$(($(date +%s) + 300))
try_install || { { dpkg --configure -a; apt-get update; } > log 2>&1; try_install; } || fail 1 "$(tail -n 10 log)"
