# The control plane of Kubernetes, its machines and their volumes.

write_credentials() {
  local token key=(-newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -days 30)
  token=$(openssl rand -hex 16)
  openssl req -x509 "${key[@]}" -subj /CN=lab -keyout "$STATE/ca.key" -out "$SHARED/ca.crt"
  openssl req -x509 "${key[@]}" -subj /CN=api -CA "$SHARED/ca.crt" -CAkey "$STATE/ca.key" \
    -addext basicConstraints=CA:FALSE -addext "subjectAltName=IP:$HUB,IP:${SERVICES%.*}.1,DNS:kubernetes.default.svc" \
    -keyout "$STATE/api.key" -out "$STATE/api.crt"
  openssl genrsa -out "$STATE/accounts.key" 2048
  echo "${token:?},admin,1,system:masters" >"$STATE/tokens.csv"
  kubectl config set-cluster lab --server "https://$HUB:6443" --certificate-authority "$SHARED/ca.crt" --embed-certs
  kubectl config set-credentials admin --token "$token"
  kubectl config set-context lab --cluster lab --user admin
  kubectl config use-context lab
}

start_control_plane() {
  local etcd=http://127.0.0.1:2379 peer=http://127.0.0.1:2380
  local client=(--kubeconfig="$KUBECONFIG" --leader-elect=false --secure-port=0)
  serve etcd etcd --data-dir="$STATE/etcd" --unsafe-no-fsync --listen-client-urls=$etcd --advertise-client-urls=$etcd \
    --listen-peer-urls=$peer --initial-advertise-peer-urls=$peer --initial-cluster=default=$peer
  serve kube-apiserver kube-apiserver --etcd-servers=$etcd --bind-address="$HUB" --advertise-address="$HUB" \
    --tls-cert-file="$STATE/api.crt" --tls-private-key-file="$STATE/api.key" --cert-dir="$STATE" \
    --kubelet-client-certificate="$STATE/api.crt" --kubelet-client-key="$STATE/api.key" \
    --kubelet-preferred-address-types=InternalIP --service-cluster-ip-range="$SERVICES" \
    --authorization-mode=RBAC --token-auth-file="$STATE/tokens.csv" --service-account-issuer="https://$HUB:6443" \
    --service-account-key-file="$STATE/accounts.key" --service-account-signing-key-file="$STATE/accounts.key" \
    --feature-gates=PodTopologyLabelsAdmission=true
  retry 180 kubectl get --raw /readyz
  serve kube-controller-manager kube-controller-manager "${client[@]}" --root-ca-file="$SHARED/ca.crt" \
    --service-account-private-key-file="$STATE/accounts.key" --flex-volume-plugin-dir="$STATE/flex"
  serve kube-scheduler kube-scheduler "${client[@]}"
  # The drills read from here, which costs less than a kubectl for each poll.
  serve proxy kubectl proxy --port=8001
  start_dns
}

# The time to live and the cache are those of kubeadm.
start_dns() {
  cat >"$STATE/Corefile" <<END
cluster.local {
  bind $CLUSTER_DNS
  errors
  kubernetes {
    kubeconfig $KUBECONFIG
    ttl 30
  }
  cache 30
}
. {
  bind $CLUSTER_DNS
  template ANY ANY {
    rcode NXDOMAIN
  }
}
END
  serve coredns coredns -conf "$STATE/Corefile"
}

# Adds five volumes to each zone. Like a cloud's disk, a volume can move within its zone, and has a lost+found.
cmd_volumes() { describe_volumes | kubectl apply --filename - >/dev/null; }

describe_volumes() {
  local name batch
  batch=$(openssl rand -hex 3)
  echo '{"apiVersion": "storage.k8s.io/v1", "kind": "StorageClass", "provisioner": "kubernetes.io/no-provisioner",
    "metadata": {"name": "local", "annotations": {"storageclass.kubernetes.io/is-default-class": "true"}},
    "volumeBindingMode": "WaitForFirstConsumer"}'
  for name in {a,b,c}-"$batch"-{1..5}; do
    mkdir -p "$STATE/volumes/$name" && mkdir -m 700 "$STATE/volumes/$name/lost+found"
    jq -n --arg name "$name" '{apiVersion: "v1", kind: "PersistentVolume", metadata: {name: $name}, spec: {
      capacity: {storage: "100Gi"}, accessModes: ["ReadWriteOnce"], storageClassName: "local",
      local: {path: "/volumes/\($name)"}, nodeAffinity: {required: {nodeSelectorTerms: [{matchExpressions: [
        {key: "topology.kubernetes.io/zone", operator: "In", values: [$name[0:1]]}]}]}}}}'
  done
}

# Adds the machine mNUMBER. 1, 2 and 3 are in the zones a, b and c, and so on. 8 is reserved for the load.
cmd_machine() {
  local number=${1:?name a number from 1 to 8} name=m$1 zones=(c a b) address etc taints='[]' images=images
  [[ $number == [1-8] ]] || fail 'the number must be from 1 to 8'
  [ "$number" != 8 ] || taints='[{key: load, effect: NoSchedule}]' images='images load'
  address=$(address_of "$number") etc=$STATE/machines/$name/root/etc
  create_machine "$name" "$number" kubelet <<END
echo 1 >/proc/sys/net/ipv4/ip_forward
$NO_PULLS containerd >>/var/log/containerd.log 2>&1 &
until ctr version >/dev/null 2>&1; do sleep 0.5; done
[ -e /etc/imported ] || for name in $images; do ctr --namespace k8s.io images import /shared/\$name.tar; done
touch /etc/imported
kubelet --config /etc/kubelet.yaml --kubeconfig /shared/kubeconfig --node-ip $address \\
  --node-labels topology.kubernetes.io/zone=${zones[number % 3]} >>/var/log/kubelet.log 2>&1 &
kube-proxy --config /etc/kube-proxy.yaml >>/var/log/kube-proxy.log 2>&1 &
while true; do sleep 3600 & wait \$!; done
END
  mkdir -p "$etc/containerd" "$etc/cni/net.d"
  cat >"$etc/containerd/config.toml" <<END
version = 2
[plugins."io.containerd.grpc.v1.cri"]
  sandbox_image = "localhost/pause:1"
  restrict_oom_score_adj = true
  disable_apparmor = true
  cni = { bin_dir = "/usr/lib/cni", conf_dir = "/etc/cni/net.d" }
END
  cat >"$etc/cni/net.d/10-pods.conflist" <<END
{"cniVersion": "1.0.0", "name": "pods", "plugins": [{"type": "bridge", "bridge": "pods", "isDefaultGateway": true,
  "hairpinMode": true, "ipam": {"type": "host-local", "subnet": "$(pods_of "$number")"}}]}
END
  cat >"$etc/kubelet.yaml" <<END
apiVersion: kubelet.config.k8s.io/v1beta1
kind: KubeletConfiguration
address: $address
authentication: {anonymous: {enabled: false}, webhook: {enabled: false}, x509: {clientCAFile: /shared/ca.crt}}
authorization: {mode: AlwaysAllow}
containerRuntimeEndpoint: unix:///run/containerd/containerd.sock
cgroupDriver: cgroupfs
failCgroupV1: false
failSwapOn: false
protectKernelDefaults: true
oomScoreAdj: 0
maxOpenFiles: $(ulimit -Hn)
volumePluginDir: /var/lib/kubelet/flex
clusterDNS: [$CLUSTER_DNS]
clusterDomain: cluster.local
imageGCHighThresholdPercent: 100
evictionHard: {memory.available: 100Mi}
registerWithTaints: $taints
END
  cat >"$etc/kube-proxy.yaml" <<END
apiVersion: kubeproxy.config.k8s.io/v1alpha1
kind: KubeProxyConfiguration
clientConnection: {kubeconfig: /shared/kubeconfig}
mode: iptables
clusterCIDR: 10.78.0.0/16
healthzBindAddress: 127.0.0.1:10256
oomScoreAdj: 0
conntrack: {maxPerCore: 0}
END
  cmd_power-on "$name"
  retry 480 kubectl wait --for=condition=Ready "node/$name"
}

# Starts the control plane, m1 to m3, and m8, unless the lab has them.
cmd_kubernetes() {
  [ ! -e "$STATE/etcd" ] || return 0
  [ -e "$SHARED/images.tar" ] || fail 'there are no images; run: lab publish IMAGE...'
  write_credentials >"$STATE/logs/credentials.log" 2>&1
  start_control_plane
  local number pid pids=()
  for number in 1 2 3 8; do
    cmd_machine "$number" &
    pids+=($!)
  done
  for pid in "${pids[@]}"; do wait "$pid"; done
}
