# Functions for a guest without QEMU, on the hypervisor of test/e2e/gateway. Its disk is an overlay of a Debian root.

# make_disk NAME ROOT DRIVE: DRIVE is a folder with the files of the cloud-init drive.
make_disk() {
  local at=/run/disks/$1
  mkdir -p $at/{changes,work,root}
  mount -t overlay -o lowerdir=$2,upperdir=$at/changes,workdir=$at/work none $at/root
  cd $at/root
  mount -t proc -o ro proc proc
  rm -f dev/console etc/ssh/ssh_host_*
  mkdir -p var/lib/cloud/seed
  cp -r $3 var/lib/cloud/seed/nocloud
  cat > etc/cloud/cloud.cfg.d/test.cfg << END
datasource_list: [NoCloud]
datasource: {NoCloud: {fs_label: null}}
network: {config: disabled}
ssh_genkeytypes: [ed25519]
cloud_init_modules: [write_files, users_groups, ssh]
cloud_final_modules: [scripts_vendor, scripts_user, phone_home]
END
}

# inside NAME COMMAND...
inside() { on $1 unshare --uts env -i PATH=/usr/sbin:/usr/bin chroot /run/disks/$1/root "${@:2}"; }

# run_cloud_init NAME: each stage is a process, as in a boot. They share the slow imports.
run_cloud_init() {
  inside $1 rm -rf /run/cloud-init /var/log/cloud-init.log
  inside $1 python3 -c '
import os, sys
from cloudinit.cmd import main
for stage in ("init --local", "init", "modules --mode final"):
    if os.fork() == 0:
        sys.argv = ["cloud-init", *stage.split()]
        sys.exit(main.main())
    os.wait()'
}
