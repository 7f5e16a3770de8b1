#!/bin/bash
# A single-node Kubernetes cluster with a real kubelet and containerd. It needs neither Docker nor a registry.
#
#   node.sh test [ARGS]   run `deno test ARGS` on the node (default: this folder), which is started and stopped unless it is up
#   node.sh up            download the tools, build the images and start the node
#   node.sh in COMMAND    run a command on the node, such as kubectl
#   node.sh reload        rebuild the images and restart the operator's pods
#   node.sh down          stop the node and remove its state
#   node.sh tools         only download the tools
#
# NODE_DIR holds all files, and NODE_LIFETIME is the number of seconds after which the node stops by itself.
# The node has its own network, mount, PID, IPC, UTS and cgroup namespaces, and no link to the host's network.
# It cannot change host-wide sysctls. See docs/contributing/testing.md for the requirements.
set -euo pipefail
self=$(readlink -f "$0")
here=${self%/*}
repository=${here%/tests/e2e/node}
NODE_DIR=$(readlink -m "${NODE_DIR:-${XDG_CACHE_HOME:-$HOME/.cache}/externaldatabase-node}")
tools=$NODE_DIR/tools state=$NODE_DIR/state images=(operator extras)
export NODE_DIR PATH=$tools/usr/bin:$tools/usr/sbin:$tools/coredns/bin:${KUBEBUILDER_ASSETS:+$KUBEBUILDER_ASSETS:}$PATH

fail() { echo "$*" >&2 && exit 1; }

wait_for() {
  local deadline=$((SECONDS + 240))
  until "$@" > /dev/null 2>&1; do
    [ $SECONDS -lt $deadline ] || fail "Timed out waiting for: $*"
    sleep 0.5
  done
}

# The cgroup shows that the PID was not reused by another process.
is_up() { [ -f "$state/pid" ] && grep -qs externaldatabase-node- "/proc/$(< "$state/pid")/cgroup"; }
has_booted() { [ -e "$state/booted" ] || ! is_up; }

cmd_tools() (
  mkdir -p "$tools" && cd "$tools"
  conda() { [ -x "$1/bin/$2" ] || micromamba create -y -p "$tools/$1" --override-channels -c conda-forge "$3" > /dev/null; }
  conda coredns coredns coredns=1.8.4
  for major in 15 16 17; do conda "postgres-$major" postgres "postgresql=$major"; done
  [ ! -x usr/sbin/runc ] || exit 0
  # Installing these packages would start services, so they are only unpacked.
  apt-get update -qq
  apt-get download -qq containerd containernetworking-plugins runc
  for package in *.deb; do dpkg-deb -x "$package" . && rm "$package"; done
)

# The private mount namespace keeps buildah's mounts off the host.
build() { unshare --mount "$here/images.sh" "$@"; }

create_cgroups() {
  local controller path group file
  while IFS=: read -r _ controller path; do
    controller=${controller#name=}
    if [ -e /sys/fs/cgroup/cgroup.controllers ]; then
      # With cgroup v2, a group that has processes cannot delegate controllers, so the node is the caller's sibling.
      group=/sys/fs/cgroup${path%/*}
    else
      # With cgroup v1, the node is the caller's child, and the caller's limits apply to it.
      group=/sys/fs/cgroup/${controller:-unified}${path%/}
    fi
    [ -d "$group" ] || continue
    group+=/externaldatabase-node-$$
    mkdir "$group" && echo "$group" >> "$state/cgroups"
    [ "$controller" != cpuset ] || for file in cpus mems; do cat "$group/../cpuset.$file" > "$group/cpuset.$file"; done
    # By default, the whole node would get as much CPU time as one of the host's busy processes.
    [ "$controller" != cpu ] || echo 4096 > "$group/cpu.shares"
  done < /proc/self/cgroup
}

cmd_up() {
  [ "$(id -u)" = 0 ] || fail "The test node needs root. To use another cluster, see docs/contributing/testing.md."
  ! is_up || fail "A node is already up in $NODE_DIR. Run \"$0 down\", or set NODE_DIR to start another."
  cmd_down
  cmd_tools
  build stand_ins "${images[@]}"
  mkdir -p "$state"/{lib,log}
  create_cgroups
  setsid unshare --net --mount --pid --ipc --uts --fork --kill-child --mount-proc "$self" init \
    < /dev/null > "$state/log/init.log" 2>&1 &
  wait_for pgrep -P $!
  pgrep -P $! > "$state/pid"
  wait_for is_up
  wait_for has_booted
  is_up || fail "The node did not start: $(tail "$state/log/init.log")"
  load_images
  wait_for cmd_in kubectl wait --for=condition=Ready node/node --timeout=60s
  wait_for cmd_in kubectl get serviceaccount default
}

load_images() {
  local archive
  for archive in "$NODE_DIR"/images/*.tar; do
    cmd_in ctr -n k8s.io images import "$archive" > /dev/null
    rm "$archive"
  done
}

cmd_in() {
  is_up || fail "No node is up in $NODE_DIR. Run \"$0 up\"."
  nsenter -t "$(< "$state/pid")" --net --mount --pid --uts --ipc \
    env -C "$PWD" KUBECONFIG="$state/admin.conf" KUBECACHEDIR="$state/cache" TEST_KUBECONFIG="$state/admin.conf" TEST_NODE=1 no_proxy='*' NO_PROXY='*' "$@"
}

cmd_reload() {
  build "${images[@]}"
  load_images
  # The Deployment's replacement pods start from the new image, which has the same name.
  cmd_in kubectl delete pods -A -l app=externaldatabase-operator
}

cmd_test() {
  cd "$repository"
  local flags
  read -ra flags <<< "-A --no-check --lock=tests/e2e/deno.lock $(deno task -q import-map)"
  # The node has no network, so everything is downloaded first.
  deno cache "${flags[@]:1}" -q "$here"/*.ts tools/release.ts
  deno cache --no-config -q src/plugin/libraries.ts
  deno cache --no-lock -q tests/docs/edit_manifest.ts
  deno run "${flags[@]}" "$here/download.ts"
  if ! is_up; then
    trap cmd_down EXIT
    trap 'exit 1' INT TERM
    [ "${LONG_TESTS:-}" = 1 ] || images=(operator)
    cmd_up
  fi
  # Bash runs a trap during `wait`, but not during a command in the foreground.
  cmd_in deno test "${flags[@]}" "${@:-$here}" &
  wait $!
}

cmd_down() {
  [ -d "$state" ] || return 0
  ! is_up || kill -KILL "$(< "$state/pid")"
  local group
  [ ! -f "$state/cgroups" ] || while read -r group; do
    [ ! -d "$group" ] || wait_for find "$group" -depth -type d -delete
  done < "$state/cgroups"
  rm -rf "$NODE_DIR/log"
  mv "$state/log" "$NODE_DIR/log"
  rm -rf --one-file-system "$state"
}

# Joins the node's cgroups, so that they become the root of its cgroup namespace.
cmd_init() {
  [ $$ = 1 ] || fail "init runs only in the node's own namespaces."
  local group
  while read -r group; do echo 0 > "$group/cgroup.procs"; done < "$state/cgroups"
  exec unshare --cgroup "$here/boot.sh"
}

[ "$(type -t "cmd_${1:-}")" = function ] || fail "$(sed -n '4,9s/^# *//p' "$self")"
"cmd_$1" "${@:2}"
