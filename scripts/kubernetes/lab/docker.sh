# The machine that runs Docker, and the images that the lab cannot pull.

# Adds the machine `docker` with the base images. It has the previous release at /shared/previous.
cmd_docker() {
  start_resolver
  create_machine docker 9 docker <<END
$NO_PULLS dockerd --dns $HUB --bip 10.80.0.1/24 --default-address-pool base=10.81.0.0/16,size=24 \\
  --exec-opt native.cgroupdriver=cgroupfs >>/var/log/dockerd.log 2>&1 &
while true; do sleep 3600 & wait \$!; done
END
  cmd_power-on docker
  retry 90 cmd_on docker docker info
  serve npm-mirror node "$HERE/npm-mirror.js" "$LAB_DIR" "$HUB"
  tar -C "$LAB_DIR/base" -c . | cmd_on docker docker import - localhost/debian:bookworm
  build_base previous-node
  build_base node
  build_pause
  build_load
  mkdir "$SHARED/previous"
  git -c safe.directory='*' -C "$OMNIKV_REPO" archive "$PREVIOUS_RELEASE" | tar -C "$SHARED/previous" -x
}

# The stand-in for node:VERSION-slim has that image's user, paths and command.
build_base() { # FOLDER_OF_NODE
  local source=$LAB_DIR/${1:?} context=$SHARED/base-$1 major
  major=$("$source/bin/node" -p 'parseInt(process.versions.node)')
  mkdir -p "$context/opt/node/"{bin,lib} "$context/usr/local/bin"
  cp -a "$source"/bin/{node,npm,npx} "$context/opt/node/bin"
  cp -a "$source"/lib/node_modules "$context/opt/node/lib"
  ldd "$source/bin/node" | awk -v own="$LAB_DIR/" 'index($3, own) == 1 { print $3 }' |
    xargs -I{} cp -L {} "$context/opt/node/lib"
  ln -sf /opt/node/bin/{node,npm,npx} "$context/usr/local/bin"
  printf 'prefix=/usr/local\nregistry=http://%s:4873/\nupdate-notifier=false\n' "$HUB" \
    >"$context/opt/node/lib/node_modules/npm/npmrc"
  cmd_on docker docker build --quiet --tag "node:${major:?}-slim" --file - "/shared/base-$1" <<'END'
FROM localhost/debian:bookworm
ENV PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin
COPY . /
RUN useradd --uid 1000 --user-group --create-home node
CMD ["node"]
END
}

build_pause() {
  mkdir -p "$SHARED/pause"
  gcc -static -Os -o "$SHARED/pause/pause" "$HERE/pause.c"
  tar -C "$SHARED/pause" -c pause |
    cmd_on docker docker import --change 'ENTRYPOINT ["/pause"]' - localhost/pause:1
}

# The application's image has Node.js, Python, Ruby and the job libraries. Its code is mounted at /app/load.
build_load() {
  tar -c -C "$LAB_DIR/clients" . -C "$SHARED/base-node" ./opt/node ./usr/local/bin/node \
    -C "$LAB_DIR" --transform 's,^load,app,S' load |
    cmd_on docker docker import --change 'ENV PATH=/usr/local/bin:/usr/bin PYTHONPATH=/app/python:/app/load' \
      --change 'USER 10001' --change 'WORKDIR /app/load' - localhost/load:1
}

# Gives these images of the machine `docker` to all machines of Kubernetes, also to those that are added later.
cmd_publish() {
  local machine
  cmd_on docker docker save --output /shared/images.tar localhost/pause:1 "$@"
  [ -e "$SHARED/load.tar" ] || cmd_on docker docker save --output /shared/load.tar localhost/load:1
  for machine in m{1..8}; do
    if cmd_is-on "$machine"; then
      cmd_on "$machine" ctr --namespace k8s.io images import /shared/images.tar >/dev/null
    else
      # It then imports them when it boots.
      rm -f "${STATE:?}/machines/$machine/root/etc/imported"
    fi
  done
}
