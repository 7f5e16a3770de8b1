#!/bin/bash
# Process 1 of the test node, which node.sh starts. When it ends, the kernel ends the node's other processes and
# removes its mounts and interfaces.
set -euxo pipefail
[ $$ = 1 ] || exit 1
state=$NODE_DIR/state ipv4=172.30.0.2 ipv6=fd00:30::2
cd "$state"
hostname node
for name in $(compgen -e | grep -i '_proxy$'); do unset "$name"; done

# The node writes only to its own folder, and sees only its own cgroups.
mount -t tmpfs none /run
mount --bind "$state/lib" /var/lib
mount --bind "$state/log" /var/log
cgroups=$(stat -fc %T /sys/fs/cgroup)
mount -t sysfs -o ro none /sys
if [ "$cgroups" = cgroup2fs ]; then
  mount -t cgroup2 none /sys/fs/cgroup
  # Only a group without processes can delegate its controllers.
  mkdir /sys/fs/cgroup/init
  echo 0 > /sys/fs/cgroup/init/cgroup.procs
  sed -E 's/\w+/+&/g' /sys/fs/cgroup/cgroup.controllers > /sys/fs/cgroup/cgroup.subtree_control
else
  mount -t tmpfs none /sys/fs/cgroup
  while IFS=: read -r _ controller _; do
    name=${controller#name=}
    mkdir "/sys/fs/cgroup/${name:=unified}"
    case $controller in
      "") mount -t cgroup2 none /sys/fs/cgroup/unified ;;
      name=*) mount -t cgroup -o "none,$controller" none "/sys/fs/cgroup/$name" ;;
      *) mount -t cgroup -o "$controller" none "/sys/fs/cgroup/$name" ;;
    esac
  done < /proc/self/cgroup
fi

# Only this namespace's network sysctls stay writable. The kubelet insists on six host-wide values, so it reads them from plain files.
mount --bind /proc/sys /proc/sys
mount --bind /proc/sys/net /proc/sys/net
mount -o remount,bind,ro /proc/sys
for setting in vm/{overcommit_memory=1,panic_on_oom=0} kernel/{panic=10,panic_on_oops=1,keys/root_maxkeys=1000000,keys/root_maxbytes=25000000}; do
  file=$(mktemp -p /run)
  echo "${setting#*=}" > "$file"
  mount --bind "$file" "/proc/sys/${setting%=*}"
done
# unshare made every mount private, so this shares them only with the node's containers.
mount --make-rshared /

# The bridge has no ports, so the default route leads nowhere.
ip link set lo up
ip link add node0 type bridge
ip address add $ipv4/24 dev node0
ip address add $ipv6/64 dev node0 nodad
ip link set node0 up
ip route add default dev node0
echo 1 > /proc/sys/net/ipv4/ip_forward

cat > kubeadm.yaml << YAML
apiVersion: kubeadm.k8s.io/v1beta4
kind: InitConfiguration
localAPIEndpoint: { advertiseAddress: $ipv4, bindPort: 443 }
nodeRegistration: { name: node }
---
apiVersion: kubeadm.k8s.io/v1beta4
kind: ClusterConfiguration
kubernetesVersion: $(kubeadm version -o short | grep -oP '^v[\d.]+')
certificatesDir: $state/pki
encryptionAlgorithm: ECDSA-P256
YAML
kubeadm init phase certs all --config kubeadm.yaml
kubeadm init phase kubeconfig all --config kubeadm.yaml --kubeconfig-dir "$state"

# Pods have an IPv4 address. Those with the RuntimeClass ipv6-only have only an IPv6 address.
network() {
  mkdir "$1"
  cat > "$1/pods.conflist" << JSON
{ "cniVersion": "0.3.1", "name": "$1",
  "plugins": [{ "type": "ptp", "ipam": { "type": "host-local", "subnet": "$2", "routes": [{ "dst": "$3" }] } }] }
JSON
}
network ipv4 10.244.0.0/24 0.0.0.0/0
network ipv6 fd00:244::/64 ::/0
cat > containerd.toml << TOML
version = 2
disabled_plugins = ["io.containerd.internal.v1.opt"]
[plugins."io.containerd.grpc.v1.cri"]
  sandbox_image = "localhost/pause:1"
  restrict_oom_score_adj = true
  disable_apparmor = true
  cni = { bin_dir = "$NODE_DIR/tools/usr/lib/cni", conf_dir = "$state/ipv4" }
[plugins."io.containerd.grpc.v1.cri".containerd.runtimes]
  runc = { runtime_type = "io.containerd.runc.v2" }
  ipv6 = { runtime_type = "io.containerd.runc.v2", cni_conf_dir = "$state/ipv6" }
TOML
cat > kubelet.yaml << YAML
apiVersion: kubelet.config.k8s.io/v1beta1
kind: KubeletConfiguration
authentication: { x509: { clientCAFile: $state/pki/ca.crt } }
clusterDNS: [$ipv4, "$ipv6"]
clusterDomain: cluster.local
resolvConf: ""
failSwapOn: false
oomScoreAdj: 0
# A nearly full disk on the host must not evict pods or remove images.
imageGCHighThresholdPercent: 100
evictionHard: { nodefs.available: 0%, imagefs.available: 0% }
volumePluginDir: $state/plugins
YAML
# Services have only IPv4 addresses, so IPv6 pods reach the API server at the node's address.
cat > Corefile << COREFILE
. {
  bind $ipv4 $ipv6
  template IN AAAA kubernetes.default.svc.cluster.local {
    answer "{{ .Name }} 5 IN AAAA $ipv6"
  }
  kubernetes cluster.local {
    kubeconfig $state/admin.conf
  }
}
COREFILE

start() { "$@" > "log/$1.log" 2>&1 & }
export KUBECONFIG=$state/super-admin.conf KUBECACHEDIR=$state/cache GOGC=300
start sleep "${NODE_LIFETIME:-3600}"
start containerd --config=containerd.toml
start etcd --data-dir=etcd --unsafe-no-fsync --heartbeat-interval=20 --election-timeout=200
# Streaming lists need etcd 3.4.31 or newer.
start kube-apiserver --etcd-servers=http://127.0.0.1:2379 --feature-gates=WatchList=false \
  --advertise-address=$ipv4 --secure-port=443 --service-cluster-ip-range=10.96.0.0/12 \
  --tls-cert-file=pki/apiserver.crt --tls-private-key-file=pki/apiserver.key --client-ca-file=pki/ca.crt \
  --kubelet-client-certificate=pki/apiserver-kubelet-client.crt --kubelet-client-key=pki/apiserver-kubelet-client.key \
  --kubelet-preferred-address-types=InternalIP --authorization-mode=Node,RBAC --enable-admission-plugins=NodeRestriction \
  --service-account-issuer=https://kubernetes.default.svc.cluster.local \
  --service-account-key-file=pki/sa.pub --service-account-signing-key-file=pki/sa.key
timeout 200 sh -c 'until kubectl get --raw /readyz; do sleep 1; done'
kubectl create clusterrolebinding kubeadm --clusterrole=cluster-admin --group=kubeadm:cluster-admins
kubectl create -f - <<< '{ "apiVersion": "node.k8s.io/v1", "kind": "RuntimeClass", "metadata": { "name": "ipv6-only" }, "handler": "ipv6" }'
start kube-controller-manager --kubeconfig=controller-manager.conf --leader-elect=false --secure-port=0 --kube-api-qps=200 \
  --use-service-account-credentials --service-account-private-key-file=pki/sa.key --root-ca-file=pki/ca.crt --flex-volume-plugin-dir=plugins
start kube-scheduler --kubeconfig=scheduler.conf --leader-elect=false --secure-port=0
start kubelet --config=kubelet.yaml --kubeconfig=kubelet.conf --node-ip=$ipv4
start kube-proxy --kubeconfig=admin.conf --cluster-cidr=10.244.0.0/24 --conntrack-max-per-core=0 --oom-score-adj=0
start coredns -conf Corefile
touch booted

# The node stops when its lifetime ends or a component exits.
wait -n
