#!/bin/bash
# Runs a command inside the lab's namespaces. Call it through `lab`.
set -euo pipefail
HERE=$(dirname "$(readlink -f "$0")")
. "${HERE:?}/common.sh"
[ -n "${LAB_INSIDE:-}" ] || fail 'call this script through lab'
STATE=${LAB_DIR:?}/state
SHARED=$STATE/shared # /shared on the machines
# A daemon that tries to pull an image meets this closed port.
NO_PULLS='HTTP_PROXY=http://127.0.0.1:1 HTTPS_PROXY=http://127.0.0.1:1 NO_PROXY=10.77.0.0/24'

serve() { # NAME COMMAND...
  setsid "${@:2}" </dev/null >>"$STATE/logs/${1:?}.log" 2>&1 &
  echo $! >"$STATE/logs/$1.pid"
}

start_resolver() {
  [ ! -e "$STATE/Corefile.hub" ] || return 0
  printf '. {\n bind %s\n template ANY ANY {\n  rcode NXDOMAIN\n }\n}\n' "$HUB" >"$STATE/Corefile.hub"
  serve resolver coredns -conf "$STATE/Corefile.hub"
}

# Starts SeaweedFS with the bucket acme-backups, unless it runs, and prints the path of its bucket.env.
cmd_bucket() {
  [ -e "$SHARED/bucket.env" ] || start_bucket
  echo "$SHARED/bucket.env"
}

start_bucket() {
  local secret
  secret=$(openssl rand -hex 16)
  mkdir "$STATE/bucket" && cd "$STATE/bucket"
  jq -n --arg secret "${secret:?}" \
    '{identities: [{name: "lab", credentials: [{accessKey: "lab", secretKey: $secret}], actions: ["Admin"]}]}' >s3.json
  serve weed weed -logtostderr server -ip="$HUB" -ip.bind="$HUB" -dir=. -master.telemetry=false -master.peers=none \
    -master.volumeSizeLimitMB=256 -volume.max=32 -filer.localSocket=filer.sock \
    -s3 -s3.port=8333 -s3.config=s3.json -s3.localSocket=s3.sock -s3.port.iceberg=0
  retry 180 curl -sf -X POST "http://$HUB:8888/buckets/acme-backups/"
  printf '%s\n' "AWS_ENDPOINT_URL=http://$HUB:8333" AWS_REGION=us-east-1 AWS_ACCESS_KEY_ID=lab \
    "AWS_SECRET_ACCESS_KEY=$secret" AWS_EC2_METADATA_DISABLED=true >"$SHARED/bucket.env"
}

cmd_run() { "$@"; }

. "$HERE/machines.sh"
. "$HERE/docker.sh"
. "$HERE/kubernetes.sh"
declare -F "cmd_${1:?}" >/dev/null || fail "$1 is no command; see scripts/kubernetes/README.md"
"cmd_$1" "${@:2}"
