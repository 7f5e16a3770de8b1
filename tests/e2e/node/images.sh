#!/bin/bash
# Builds the test node's images into the OCI layout $NODE_DIR/images. node.sh runs this in a private mount namespace.
#
#   stand_ins   assemble substitutes for the pause, PostgreSQL and Deno images from programs on this machine
#   operator    build the Dockerfile on the substitutes for Deno's images
set -euo pipefail
repository=$(readlink -f "${0%/*}/../../..")
build=$NODE_DIR/build

buildah() { command buildah --storage-driver=overlay --root="$build/storage" --runroot="$build/run" "$@"; }
bud() { buildah bud --isolation=chroot --network=host --pull-never --layers=false "$@" > "$build/log" 2>&1 || { cat "$build/log" && false; }; }
save() { buildah push -q --disable-compression "$1" "oci:$NODE_DIR/images:$1"; }

# begin: starts the root file system of an image.
begin() {
  root=$(mktemp -d -p "$build")
  mkdir -p "$root"/{bin,etc,tmp,home/nonroot}
  chmod 755 "$root" && chmod 1777 "$root/tmp"
  printf '%s\n' root:x:0:0::/:/bin/sh postgres:x:999:999::/:/bin/sh nonroot:x:65532:65532::/home/nonroot:/sbin/nologin > "$root/etc/passwd"
  echo 'hosts: files dns' > "$root/etc/nsswitch.conf"
}
# libraries FILE...: prints the shared libraries that programs need.
libraries() { ldd "$@" | grep -oP '\s\K/\S+(?= \()' | sort -u; }
add_system_libraries() { libraries "$@" | grep -E '^/(usr/)?lib' | xargs cp -L --parents -t "$root"; }
add_programs() { cp -L --remove-destination "$@" "$root/bin/" && add_system_libraries "$@"; }
add_busybox() {
  cp "$(command -v busybox)" "$root/bin/"
  for applet in $(busybox --list | grep -vx busybox); do ln -s busybox "$root/bin/$applet"; done
}
# finish NAME INSTRUCTION...: builds the image with more Dockerfile instructions.
finish() {
  printf '%s\n' 'FROM scratch' 'COPY . /' 'ENV PATH=/bin' "${@:2}" > "$build/Dockerfile"
  bud -f "$build/Dockerfile" -t "$1" "$root"
}

# Like the official image, this has Debian's sh and bash, the client programs, and a server without TLS.
postgres() {
  local source=$NODE_DIR/tools/postgres-$1 target=/usr/lib/postgresql/$1
  begin && add_busybox && add_programs /bin/{sh,bash}
  mkdir -p "$root$target"/{bin,lib,share} "$root${source%/*}" "$root/var/lib/postgresql"
  chmod 1777 "$root/var/lib/postgresql"
  local programs=("$source"/bin/{postgres,initdb,psql,pgbench,pg_{dump,dumpall,restore,isready,ctl}})
  # Extensions are the libraries whose names do not start with "lib".
  mapfile -t extensions < <(find "$source/lib" -maxdepth 1 -name '*.so' ! -name 'lib*')
  cp "${programs[@]}" "$root$target/bin/"
  libraries "${programs[@]}" "${extensions[@]}" | grep -F "$source/" | xargs realpath -s | sort -u | xargs cp -L -t "$root$target/lib" "${extensions[@]}"
  add_system_libraries "${programs[@]}" "${extensions[@]}"
  cp -a "$source"/share/{extension,timezonesets,tsearch_data,zoneinfo,*.sql,*.sample,*.bki,*.txt} "$root$target/share/"
  # The path of the time zones is compiled in.
  ln -s "$target" "$root$source"
  install "${0%/*}/postgres.sh" "$root/bin/docker-entrypoint.sh"
  finish "docker.io/library/postgres:$1" "ENV PATH=$target/bin:/bin PGDATA=/var/lib/postgresql/data" \
    'STOPSIGNAL SIGINT' 'ENTRYPOINT ["docker-entrypoint.sh"]' 'CMD ["postgres"]'
  save "docker.io/library/postgres:$1"
}

stand_ins() {
  rm -rf --one-file-system "$build" "$NODE_DIR/images" && mkdir -p "$build"
  begin && add_busybox
  finish localhost/pause:1 'ENTRYPOINT ["sleep", "2147483647"]'
  save localhost/pause:1
  for major in 15 16 17; do postgres $major; done

  # As in Deno's own images, the final stage has no shell, and the pod cannot write to DENO_DIR.
  local version
  version=$(sed -n 's/^ARG DENO_VERSION=//p' "$repository/Dockerfile")
  begin && add_programs "$(deno eval 'console.log(Deno.execPath())')"
  finish "docker.io/denoland/deno:distroless-$version" 'ENV DENO_DIR=/deno-dir/'
  begin && add_busybox
  cp "${DENO_CERT:-${NODE_EXTRA_CA_CERTS:-/etc/ssl/certs/ca-certificates.crt}}" "$root/etc/ca.crt"
  printf '%s\n' "FROM docker.io/denoland/deno:distroless-$version" 'COPY . /' 'ENV DENO_CERT=/etc/ca.crt' > "$build/Dockerfile"
  bud -f "$build/Dockerfile" -t "docker.io/denoland/deno:debian-$version" "$root"
}

operator() {
  local name=docker.io/library/externaldatabase-operator version import_map container
  version=$(sed -n 's/^appVersion: //p' "$repository/deploy/helm/externaldatabase-operator/Chart.yaml")
  import_map=$(cd "$repository" && deno task -q import-map)
  bud ${import_map:+--build-arg=STD_SOURCE=npm} -t "$name:$version" "$repository"
  save "$name:$version"
  # The upgrade test needs a second image. A label is enough to give it another ID.
  container=$(buildah from --pull-never "$name:$version")
  buildah config --label=rebuilt=true "$container"
  buildah commit -q --rm "$container" "$name:rebuilt" > /dev/null
  save "$name:rebuilt"
}

for target in "$@"; do "$target"; done
