#!/bin/bash
# Builds the test node's images as archives in $NODE_DIR/images. node.sh runs this in a private mount namespace.
#
#   stand_ins   assemble substitutes for the pause, PostgreSQL, kubectl and Deno images from programs on this machine
#   operator    build the Dockerfile's two images, the operator's and the plugin's, on those substitutes
#   extras      build a second image of the operator, which only the long tests use
set -euo pipefail
repository=$(readlink -f "${0%/*}/../../..")
build=$NODE_DIR/build
name=docker.io/library/externaldatabase-operator
app_version=$(sed -n 's/^appVersion: //p' "$repository/deploy/helm/externaldatabase-operator/Chart.yaml")
deno=$(deno eval 'console.log(Deno.execPath())')
kubectl=$(command -v kubectl)

buildah() { command buildah --storage-driver=overlay --root="$build/storage" --runroot="$build/run" "$@"; }
bud() { buildah bud --isolation=chroot --network=host --pull-never --layers=false "$@" > "$build/log" 2>&1 || { cat "$build/log" && false; }; }
archive_of() { echo "$NODE_DIR/images/${1//[:\/]/-}.tar"; }
save() { rm -f "$(archive_of "$1")" && buildah push -q "$1" "docker-archive:$(archive_of "$1"):$1"; }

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
add_programs() { cp -L --remove-destination "$@" "$root/bin/"; add_system_libraries "$@"; }
add_busybox() {
  cp "$(command -v busybox)" "$root/bin/"
  for applet in $(busybox --list | grep -vx busybox); do ln -s busybox "$root/bin/$applet"; done
}
# archive NAME CONFIG: writes the root file system in the format of `docker save`, which is much faster than a build.
archive() {
  tar -C "$root" -cf "$build/layer.tar" .
  rm -rf "$root"
  echo "{ \"os\": \"linux\", \"architecture\": \"$(dpkg --print-architecture)\", \"config\": $2,
    \"rootfs\": { \"type\": \"layers\", \"diff_ids\": [\"sha256:$(openssl sha256 -r "$build/layer.tar" | cut -c-64)\"] } }" > "$build/config.json"
  echo "[{ \"RepoTags\": [\"$1\"], \"Config\": \"config.json\", \"Layers\": [\"layer.tar\"] }]" > "$build/manifest.json"
  tar -C "$build" -cf "$(archive_of "$1")" --remove-files manifest.json config.json layer.tar
}
# base_image NAME INSTRUCTION...: builds an image for the Dockerfile to use.
base_image() {
  printf '%s\n' "${@:2}" 'COPY . /' > "$build/Dockerfile"
  bud -f "$build/Dockerfile" -t "$1" "$root"
  rm -rf "$root"
}

# Debian's Perl script that stands in for each client program, and chooses its version.
add_wrapper() {
  local modules
  modules=$(echo /usr/lib/*/perl-base)
  cp -dR --parents -t "$root" /usr/bin/{perl,psql,pg_{dump,dumpall,restore,isready}} \
    /usr/share/{perl5/PgCommon.pm,postgresql-common/pg_wrapper} "$modules"
  add_system_libraries /usr/bin/perl "$modules"/auto/{POSIX,Socket}/*.so
}

# Like the official image, this has Debian's sh, bash and wrapper, the client programs, and a server without TLS.
postgres() {
  local source=$NODE_DIR/tools/postgres-$1 target=/usr/lib/postgresql/$1
  begin
  add_busybox
  add_programs /bin/{sh,bash}
  add_wrapper
  add_system_libraries "$deno" "$kubectl" # For the plugin's image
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
  archive "docker.io/library/postgres:$1" '{ "Entrypoint": ["docker-entrypoint.sh"], "Cmd": ["postgres"], "StopSignal": "SIGINT",
    "Env": ["PATH=/usr/local/bin:/usr/bin:/bin:'"$target"'/bin", "PG_MAJOR='"$1"'", "PGDATA=/var/lib/postgresql/data"] }'
}

stand_ins() {
  rm -rf --one-file-system "$build" "$NODE_DIR/images" && mkdir -p "$build" "$NODE_DIR/images"
  begin
  add_busybox
  archive localhost/pause:1 '{ "Entrypoint": ["/bin/sleep", "2147483647"] }'
  for major in 15 16 17; do postgres $major; done
  buildah pull -q "docker-archive:$(archive_of docker.io/library/postgres:17)" > /dev/null
  begin
  cp -L "$kubectl" "$root/bin/"
  base_image "$(grep -oP 'registry.k8s.io/kubectl:\S+' "$repository/Dockerfile")" 'FROM scratch'

  # As in Deno's own images, the final stage has no shell, and the pod cannot write to DENO_DIR.
  local version
  version=$(sed -n 's/^ARG DENO_VERSION=//p' "$repository/Dockerfile")
  begin
  add_programs "$deno"
  base_image "docker.io/denoland/deno:distroless-$version" 'FROM scratch' 'ENV PATH=/bin DENO_DIR=/deno-dir/ DENO_USE_CGROUPS=1'
  begin
  add_busybox
  cp "${DENO_CERT:-${NODE_EXTRA_CA_CERTS:-/etc/ssl/certs/ca-certificates.crt}}" "$root/etc/ca.crt"
  base_image "docker.io/denoland/deno:debian-$version" "FROM docker.io/denoland/deno:distroless-$version" 'ENV DENO_CERT=/etc/ca.crt'
  begin
  cp "$deno" "$root/deno"
  base_image "docker.io/denoland/deno:bin-$version" 'FROM scratch'
}

operator() {
  local import_map
  import_map=$(cd "$repository" && deno task -q import-map)
  bud ${import_map:+--build-arg=STD_SOURCE=npm} -t "$name:$app_version" "$repository"
  save "$name:$app_version"
  bud ${import_map:+--build-arg=STD_SOURCE=npm} --target=plugin -t "docker.io/library/kubectl-edb:$app_version" "$repository"
  save "docker.io/library/kubectl-edb:$app_version"
}

extras() {
  local container
  # The upgrade test needs a second image. A label is enough to give it another ID.
  container=$(buildah from --pull-never "$name:$app_version")
  buildah config --label=rebuilt=true "$container"
  buildah commit -q --rm "$container" "$name:rebuilt" > /dev/null
  save "$name:rebuilt"
}

for target in "$@"; do "$target"; done
