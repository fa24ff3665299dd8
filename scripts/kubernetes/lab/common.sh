# Shared by the lab's scripts. All these addresses exist only in the lab's own network namespaces.

PREVIOUS_RELEASE=2967d478 # 0.11.0, from which the drills upgrade

HUB=10.77.0.1         # The API server, the bucket, the npm mirror, and a resolver that knows no name
CLUSTER_DNS=10.77.0.2 # CoreDNS for the pods
SERVICES=10.79.0.0/24
address_of() { echo "10.77.0.$((10 + ${1:?}))"; }
pods_of() { echo "10.78.${1:?}.0/24"; }

fail() {
  echo "lab: $*" >&2
  exit 1
}

retry() { # SECONDS COMMAND...
  local deadline=$((SECONDS + ${1:?}))
  until "${@:2}" >/dev/null 2>&1; do
    ((SECONDS < deadline)) || fail "waited $1 s in vain for: ${*:2}"
    sleep 0.5
  done
}

# Prints the folder below /sys/fs/cgroup, the controllers and this process's group, for each hierarchy.
hierarchies() {
  local controllers path
  while IFS=: read -r _ controllers path; do
    case $controllers in
      '') echo "unified - $path" ;;
      name=*) echo "${controllers#name=} none,$controllers $path" ;;
      *) echo "$controllers $controllers $path" ;;
    esac
  done </proc/self/cgroup
}

# Moves this shell into a child of each of its groups, so that their limits still hold. Prints the children.
join_groups() {
  local folder path parent group pid=$BASHPID
  while read -r folder _ path; do
    parent=/sys/fs/cgroup/$folder${path%/}
    group=$parent/${1:?}
    mkdir -p "$group"
    echo "$group"
    if [ "$folder" = cpuset ]; then
      cat "$parent/cpuset.cpus" >"$group/cpuset.cpus"
      cat "$parent/cpuset.mems" >"$group/cpuset.mems"
    fi
    echo "$pid" >"$group/cgroup.procs"
  done <<<"$(hierarchies)"
}
