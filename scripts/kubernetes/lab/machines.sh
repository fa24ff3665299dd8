# The lab's machines. Each has its own namespaces, disk and cable.

machine_pid() {
  local parent pid
  parent=$(cat "$STATE/logs/${1:?}.pid" 2>/dev/null) || return 1
  read -r pid _ <<<"$(cat "/proc/${parent:?}/task/$parent/children" 2>/dev/null)"
  [ -n "$pid" ] && echo "$pid"
}

create_machine() { # NAME NUMBER ROLE, with its boot script on standard input
  local machine=$STATE/machines/${1:?} entry
  [ ! -e "$machine" ] || fail "the machine $1 exists"
  mkdir -p "$machine/root"/{usr,etc}
  [ "$3" = systemd ] || for entry in "$LAB_DIR"/machine/*; do
    [ "${entry##*/}" = usr ] || cp -a "$entry" "$machine/root"
  done
  echo "${2:?} ${3:?}" >"$machine/kind"
  echo "nameserver $HUB" >"$machine/root/etc/resolv.conf"
  printf '127.0.0.1 localhost\n127.0.1.1 %s\n' "$1" >"$machine/root/etc/hosts"
  echo "$1" >"$machine/root/etc/hostname"
  tr -d - </proc/sys/kernel/random/uuid >"$machine/root/etc/machine-id"
  cat >"$machine/root/etc/boot.sh"
}

cmd_power-on() {
  local name=${1:?name a machine} number role other
  ! machine_pid "$name" >/dev/null || fail "$name is on"
  read -r number role <"$STATE/machines/$name/kind"
  ip link delete "$name" 2>/dev/null || true
  ip netns delete "$name" 2>/dev/null || true
  ip netns add "$name"
  ip link add "$name" type veth peer name eth0 address "$(printf 02:00:00:00:01:%02x "$number")" netns "$name"
  ip link set "$name" master hub up
  {
    echo 'link set lo up'
    echo 'link set eth0 up'
    echo "address add $(address_of "$number")/24 dev eth0"
    echo "route add $SERVICES dev eth0"
    for other in {1..9}; do
      [ "$other" = "$number" ] || echo "route add $(pods_of "$other") via $(address_of "$other")"
    done
  } | ip -netns "$name" -batch -
  serve "$name" "$0" boot "$name" "$role"
  retry 30 cmd_on "$name" test -e /etc/boot.sh
}

cmd_boot() {
  join_groups "${1:?}" >/dev/null
  exec nsenter --net="/run/netns/$1" unshare --cgroup --mount --pid --uts --ipc --fork --kill-child \
    "$HERE/init.sh" "${2:?}" "$1"
}

# The cable goes first, so that no peer hears of the closed connections, as after a loss of power.
cmd_power-off() {
  local pid
  pid=$(machine_pid "${1:?name a machine}") || fail "$1 is off"
  cmd_unplug "$1"
  kill -KILL "${pid:?}"
  retry 60 test ! -e "/proc/$pid"
  rm "$STATE/logs/$1.pid"
}

cmd_remove() {
  [ -e "$STATE/machines/${1:?name a machine}" ] || return 0
  ! machine_pid "$1" >/dev/null || cmd_power-off "$1"
  ip link delete "$1" 2>/dev/null || true
  ip netns delete "$1"
  rm -rf --one-file-system "${STATE:?}/machines/${1:?}"
}

cmd_is-on() { machine_pid "${1:?name a machine}" >/dev/null; }
cmd_unplug() { ip link set "${1:?name a machine}" nomaster; }
cmd_plug() { ip link set "${1:?name a machine}" master hub; }

cmd_on() {
  local pid
  pid=$(machine_pid "${1:?name a machine}") || { echo "lab: $1 is off" >&2 && return 1; }
  nsenter --target "$pid" --mount --net --pid --uts --ipc --cgroup \
    env -i HOME=/root TERM="$TERM" PATH=/usr/local/bin:/usr/sbin:/usr/bin "${@:2}"
}

declare -A HOSTS=([db1]=11 [db2]=12 [db3]=13 [db4]=14 [app1]=15 [admin]=16)

# Adds a host with systemd as process 1. With --node, it has Node.js and npm in /usr/local/bin.
cmd_host() {
  local name=${1:?name a host} root other
  [ -n "${HOSTS[$name]:-}" ] || fail "the hosts are: ${!HOSTS[*]}"
  create_machine "$name" "${HOSTS[$name]}" systemd <<<'exec /usr/lib/systemd/systemd'
  root=$STATE/machines/$name/root
  for other in "${!HOSTS[@]}"; do
    [ "$other" = "$name" ] || echo "$(address_of "${HOSTS[$other]}") $other"
  done >>"$root/etc/hosts"
  [ "${2:-}" != --node ] || add_node "$root"
  mkdir -p "$root/etc/systemd/system"
  for other in {systemd-sysctl,systemd-remount-fs,console-getty}.service getty.target \
    {apt-daily,apt-daily-upgrade,fstrim}.timer {sys-kernel-{config,debug,tracing},sys-fs-fuse-connections,dev-hugepages}.mount; do
    ln -s /dev/null "$root/etc/systemd/system/$other"
  done
  cmd_power-on "$name"
  retry 180 cmd_on "$name" systemctl is-active multi-user.target
}

add_node() { # ROOT
  local root=${1:?}
  mkdir -p "$root"/{opt/node,usr/local/bin}
  cp -a "$LAB_DIR"/node/{bin,lib} "$root/opt/node"
  printf 'prefix=/usr/local\noffline=true\nupdate-notifier=false\n' >"$root/opt/node/lib/node_modules/npm/npmrc"
  ln -s /opt/node/bin/{node,npm} "$root/usr/local/bin"
  # conda's Node.js looks for openssl.cnf below LAB_DIR, and exits if a unit's ProtectHome hides that path.
  # It accepts a missing file, so this copy gets a path of the same length that does not exist.
  LC_ALL=C sed -i "s|$LAB_DIR/node/ssl|/_${LAB_DIR:2}/node/ssl|g" "$root/opt/node/lib/libcrypto.so.3"
}
