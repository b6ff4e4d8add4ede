#!/usr/bin/env bash
# Starts Kubernetes, and runs the arguments as a command. kubernetes.sh runs this script as process 1 of new namespaces,
# so every process, mount and network device ends with it.
#
# There are three Kubernetes nodes, each with a zone, a containerd, a bridge and local volumes.
# DNS_CACHE_SECONDS is how long CoreDNS keeps an address (5; most clusters have 30).
set -eu
[ $$ -eq 1 ] || { echo 'run tests/service/kubernetes.sh instead'; exit 2; }
ADDRESS=10.90.0.1
export KUBECONFIG=$WORK/kubeconfig DNS_CACHE_SECONDS=${DNS_CACHE_SECONDS:-5}
mkdir "$WORK/logs"
trap '[ $? -eq 0 ] || tail -n 5 "$WORK"/logs/*' EXIT
trap 'exit 130' INT TERM

await() {
    local deadline=$((SECONDS + 600))
    until "$@" >"$WORK/logs/await" 2>&1; do
        [ "$SECONDS" -lt "$deadline" ] || { echo "still failing after ten minutes: $*"; exit 1; }
        sleep 2
    done
}

start() { "$@" >>"$WORK/logs/$1${NODE:-}" 2>&1 </dev/null & }

# replace_file PATH TEXT: the change is visible only in this mount namespace.
replace_file() {
    echo "$2" >"$WORK/${1//\//_}"
    mount --bind "$WORK/${1//\//_}" "$1"
}

isolate_host() {
    local target type options setting
    while read -r target type options; do
        umount "$target"
        mount -t "$type" -o "$options" none "$target"
    done <<<"$(findmnt -nr -t cgroup,cgroup2 -o TARGET,FSTYPE,FS-OPTIONS)"
    if [ -e /sys/fs/cgroup/cgroup.controllers ]; then # In version 2, only a leaf may have processes.
        mkdir /sys/fs/cgroup/init
        echo 0 >/sys/fs/cgroup/init/cgroup.procs
    fi
    # The kubelet insists on values that belong to the whole machine, such as a reboot after a kernel error.
    mount --bind -o ro /proc/sys/vm /proc/sys/vm
    mount --bind -o ro /proc/sys/kernel /proc/sys/kernel
    for setting in vm/overcommit_memory=1 vm/panic_on_oom=0 kernel/panic=10 kernel/panic_on_oops=1 \
        kernel/keys/root_maxkeys=1000000 kernel/keys/root_maxbytes=25000000; do
        replace_file "/proc/sys/${setting%=*}" "${setting#*=}"
    done
    mount -t tmpfs tmpfs /run
    mount -t tmpfs tmpfs /dev/shm
    [ -e /etc/resolv.conf ] || install -D /dev/null "$(realpath -m /etc/resolv.conf)" # It was a link into /run.
    replace_file /etc/resolv.conf "nameserver $ADDRESS"$'\nsearch cluster.local\noptions ndots:5'
    ip link set lo up
    ip link add uplink type bridge
    ip address add $ADDRESS/24 dev uplink
    ip link set uplink up
    ip route add default dev uplink
}

start_control_plane() {
    local token key=$WORK/api.key certificate=$WORK/api.crt
    token=$(openssl rand -hex 16)
    echo "$token,admin,admin,system:masters" >"$WORK/tokens"
    openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=kubernetes -keyout "$key" -out "$certificate" \
        -addext "subjectAltName=IP:$ADDRESS,IP:10.96.0.1" 2>"$WORK/logs/openssl"
    install -m 600 /dev/stdin "$KUBECONFIG" <<CONF
apiVersion: v1
kind: Config
clusters: [{name: test, cluster: {server: "https://$ADDRESS:6443", certificate-authority: $certificate}}]
users: [{name: test, user: {token: "$token"}}]
contexts: [{name: test, context: {cluster: test, user: test}}]
current-context: test
CONF
    start etcd --data-dir /run/etcd
    start kube-apiserver --etcd-servers http://127.0.0.1:2379 --advertise-address $ADDRESS --service-cluster-ip-range 10.96.0.0/24 \
        --tls-cert-file "$certificate" --tls-private-key-file "$key" --token-auth-file "$WORK/tokens" --authorization-mode RBAC \
        --service-account-issuer https://kubernetes --service-account-key-file "$certificate" --service-account-signing-key-file "$key" \
        --kubelet-preferred-address-types InternalIP --feature-gates SizeBasedListCostEstimate=false # It needs a later etcd.
    await curl --fail --silent --noproxy '*' --cacert "$certificate" https://$ADDRESS:6443/readyz
    start kube-controller-manager --kubeconfig "$KUBECONFIG" --leader-elect=false --secure-port 0 --root-ca-file "$certificate" \
        --flex-volume-plugin-dir /run/flex --node-monitor-grace-period 10m
    start kube-scheduler --kubeconfig "$KUBECONFIG" --leader-elect=false --secure-port 0
    start kube-proxy --kubeconfig "$KUBECONFIG" --hostname-override node1 --conntrack-max-per-core 0 --oom-score-adj 0
}

start_name_server() {
    cat >"$WORK/Corefile" <<CONF
. {
    kubernetes cluster.local {
        kubeconfig $KUBECONFIG test
        ttl $DNS_CACHE_SECONDS
    }
    template ANY ANY svc {
        rcode NXDOMAIN
    }
    cache $DNS_CACHE_SECONDS
}
CONF
    start coredns -conf "$WORK/Corefile"
}

# Runs in a mount namespace of its own, because the kubelet and containerd have fixed paths.
run_node() {
    local dir=$WORK/node$NODE
    mkdir -p "$dir"/{lib,log,cni}
    mount --bind "$dir/lib" /var/lib
    mount --bind "$dir/log" /var/log
    mount -t tmpfs tmpfs /run
    mount --make-rshared /
    cat >"$dir/cni/pods.conflist" <<CONF
{"cniVersion": "0.4.0", "name": "pods", "plugins": [{"type": "bridge", "bridge": "pods$NODE", "isDefaultGateway": true,
  "ipam": {"type": "host-local", "subnet": "10.91.$NODE.0/24"}}]}
CONF
    cat >"$dir/containerd.toml" <<CONF
version = 2
disabled_plugins = ["io.containerd.internal.v1.opt"]
[plugins."io.containerd.grpc.v1.cri"]
sandbox_image = "localhost/pause:test"
restrict_oom_score_adj = true
disable_apparmor = true
cni = {bin_dir = "$WORK/programs/usr/lib/cni", conf_dir = "$dir/cni"}
CONF
    cat >"$dir/kubelet.yaml" <<CONF
apiVersion: kubelet.config.k8s.io/v1beta1
kind: KubeletConfiguration
port: 1030$NODE
healthzPort: 0
authentication: {anonymous: {enabled: true}, webhook: {enabled: false}}
authorization: {mode: AlwaysAllow}
clusterDNS: [$ADDRESS]
clusterDomain: cluster.local
resolvConf: ""
cgroupsPerQOS: false
enforceNodeAllocatable: []
failCgroupV1: false
failSwapOn: false
protectKernelDefaults: true
oomScoreAdj: 0
evictionHard: {memory.available: 1Mi}
imageGCHighThresholdPercent: 100
volumePluginDir: /run/flex
syncFrequency: 20s
CONF
    start containerd --config "$dir/containerd.toml"
    await ctr version
    ctr --namespace k8s.io images import "$WORK/pause.tar"
    ctr --namespace k8s.io images import "$WORK/barnabas.tar"
    exec kubelet --config "$dir/kubelet.yaml" --kubeconfig "$KUBECONFIG" --hostname-override "node$NODE" --node-ip $ADDRESS \
        --node-labels "topology.kubernetes.io/zone=zone$NODE"
}

print_volumes() {
    local name
    cat <<CONF
apiVersion: storage.k8s.io/v1
kind: StorageClass
metadata: {name: local, annotations: {storageclass.kubernetes.io/is-default-class: "true"}}
provisioner: kubernetes.io/no-provisioner
volumeBindingMode: WaitForFirstConsumer
CONF
    for name in node{1..3}-{1..6}; do
        mkdir -p "$WORK/volumes/$name/lost+found"
        cat <<CONF
---
apiVersion: v1
kind: PersistentVolume
metadata: {name: $name}
spec:
  storageClassName: local
  capacity: {storage: 100Gi}
  accessModes: [ReadWriteOnce]
  local: {path: $WORK/volumes/$name}
  nodeAffinity: {required: {nodeSelectorTerms: [{matchExpressions: [{key: kubernetes.io/hostname, operator: In, values: [${name%-*}]}]}]}}
CONF
    done
}

unset {http,https,all}_proxy {HTTP,HTTPS,ALL}_PROXY
export ADDRESS KUBECACHEDIR=$WORK/kubectl GOGC=400
export -f run_node start await
isolate_host
start_control_plane
start_name_server
for node in 1 2 3; do
    NODE=$node start unshare --mount bash -euc run_node
done
print_volumes | kubectl create --validate=false -f - >/dev/null
await kubectl wait --for condition=Ready node/node{1..3}
"$@"
