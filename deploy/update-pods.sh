#!/bin/sh
# Replaces the pods that do not have the StatefulSet's current template, one at a time.
#
#   kubectl apply -f deploy/kubernetes.yaml && deploy/update-pods.sh [NAMESPACE [STATEFULSET]]
#
# Each pod is evicted, so the disruption budget holds it back while another pod is not ready. The
# script can be interrupted and run again.
set -eu

name=${2:-omnikv}
namespace=${1:-$(kubectl get statefulset $name --output 'jsonpath={.metadata.namespace}')}

field() { kubectl --namespace "$namespace" get "$1" --ignore-not-found --output "jsonpath=$2"; }
revision() { field "pod/$1" '{.metadata.labels.controller-revision-hash}'; }
is_ready() { [ "$(field "pod/$1" '{.status.conditions[?(@.type=="Ready")].status}')" = True ]; }

update() {
  [ "$(revision "$1")" != "$wanted" ] || return 0
  echo "replacing $1"
  uid=$(field "pod/$1" '{.metadata.uid}')
  eviction='{"apiVersion":"policy/v1","kind":"Eviction","metadata":{"name":"'$1'"}}'
  while [ -n "$uid" ] && [ "$(field "pod/$1" '{.metadata.uid}')" = "$uid" ]; do
    echo "$eviction" |
      kubectl create --raw "/api/v1/namespaces/$namespace/pods/$1/eviction" --filename - >/dev/null && break
    sleep 5
  done
  until [ "$(revision "$1")" = "$wanted" ] && is_ready "$1"; do sleep 1; done
}

set=statefulset/$name
generation=$(field $set '{.metadata.generation}')
[ -n "$generation" ] || { echo "$namespace has no StatefulSet $name" >&2; exit 1; }
until [ "$(field $set '{.status.observedGeneration}')" = "$(field $set '{.metadata.generation}')" ]; do sleep 1; done
wanted=$(field $set '{.status.updateRevision}')
pods=$(seq -f "$name-%g" 0 $(($(field $set '{.spec.replicas}') - 1)))

# A pod that is not ready goes first, because the budget protects all others until it is back.
for pod in $pods; do is_ready "$pod" || update "$pod"; done
for pod in $pods; do update "$pod"; done
echo "all pods have revision $wanted"
