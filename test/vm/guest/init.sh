#!/bin/sh
# The guest's first process. It does the work of an initrd and of udev, which are slow under
# emulation, and then becomes systemd. The kernel's command line sets $hosts and $first_boot.
set -eu
export PATH=/usr/sbin:/usr/bin
mount -t proc proc /proc
mount -t sysfs sysfs /sys
mount -t devtmpfs devtmpfs /dev
modprobe -a virtio_pci virtio_rng virtio_blk virtio_console

if [ "$first_boot" = true ]; then
  mke2fs -q -t ext4 -N 4096 -J size=16 -E nodiscard,lazy_itable_init=0 /dev/vda
  echo db1 >/etc/hostname
  printf '127.0.0.1 localhost\n10.0.0.1 db1\n10.0.0.2 db2\n10.0.0.3 db3\n' >/etc/hosts
  printf 'offline=true\naudit=false\nfund=false\nupdate-notifier=false\n' >/root/.npmrc
  rm -rf /var/log/journal /etc/systemd/system/*.wants
  for unit in getty.target systemd-logind.service timers.target ldconfig.service \
    systemd-journal-flush.service systemd-random-seed.service systemd-update-utmp.service \
    systemd-update-utmp-runlevel.service systemd-modules-load.service modprobe@.service \
    kmod-static-nodes.service systemd-binfmt.service systemd-sysctl.service dev-hugepages.mount \
    dev-mqueue.mount sys-kernel-debug.mount sys-kernel-tracing.mount sys-fs-fuse-connections.mount \
    systemd-udevd.service systemd-udevd-control.socket systemd-udevd-kernel.socket \
    systemd-udev-trigger.service dbus.service dbus.socket systemd-user-sessions.service \
    systemd-sysusers.service systemd-tmpfiles-setup-dev.service systemd-remount-fs.service \
    proc-sys-fs-binfmt_misc.automount systemd-journal-catalog-update.service; do
    ln -sf /dev/null "/etc/systemd/system/$unit"
  done
  rm -f /usr/lib/systemd/system-generators/*
  cp /opt/test-shell.service /etc/systemd/system/
  systemctl --quiet --root=/ enable test-shell
fi
mount /dev/vda /var/lib
# The node removes unfinished files when it starts, so this is the only time to see them.
find /var/lib -type f >/opt/files-at-boot

# The host db1 is the guest itself. The others are network namespaces on a bridge.
if [ "$hosts" = 1 ]; then
  ip address add 10.0.0.1/32 dev lo
else
  mount -t tmpfs -o mode=755 tmpfs /run
  ip link add lan up type bridge
  ip address add 10.0.0.1/24 dev lan
  for n in $(seq 2 "$hosts"); do
    ip netns add "db$n"
    ip link add "db$n" up master lan type veth peer name eth0 netns "db$n"
    printf 'address add 10.0.0.%s/24 dev eth0\nlink set eth0 up\nlink set lo up\n' "$n" |
      ip -netns "db$n" -batch -
  done
fi
exec /usr/lib/systemd/systemd
