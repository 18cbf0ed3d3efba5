#cloud-config
# Installs metad-agent @VERSION@ on Debian or Ubuntu, and starts it. Set the shell variable `packages` below to the URL
# of a directory that contains the agent's Debian packages.
runcmd:
  # This script runs in a separate shell, so `-e` does not affect your other runcmd commands.
  - - sh
    - -ec
    - |
      packages=https://packages.example.com/metad
      file=metad-agent_@VERSION@_$(dpkg --print-architecture).deb
      work=$(mktemp -d)
      trap 'rm -r "$work"' EXIT
      cd "$work"
      # Every image with cloud-init has Python, but not every one has curl.
      download='import sys, urllib.request as r; sys.stdout.buffer.write(r.urlopen(sys.argv[1], timeout=60).read())'
      for pause in 0 2 10 30; do
        sleep $pause
        python3 -c "$download" "$packages/$file" > "$file" && break
      done
      sha256sum --check --ignore-missing << END
      @CHECKSUMS@
      END
      # Unlike dpkg, apt-get can wait for another installation.
      NEEDRESTART_SUSPEND=1 apt-get install --yes -o DPkg::Lock::Timeout=300 "./$file"
      systemctl enable --now metad-agent
