#!/bin/bash
# Runs $DENO as a pod of the chart would: in a cgroup with $LIMIT_BYTES bytes, from which Deno derives its heap limit.
# That needs Linux and root. Without them, the process has no limit, and its log says so.
export DENO_USE_CGROUPS=1 # Deno's images set this.
if [ -e /sys/fs/cgroup/cgroup.controllers ]; then
  # With cgroup v2, a group that has processes cannot delegate controllers, so the new one is its sibling.
  parent=/sys/fs/cgroup$(dirname "$(sed -n 's/^0:://p' /proc/self/cgroup)") limit=memory.max none=max
else
  parent=/sys/fs/cgroup/memory$(sed -n 's/^[0-9]*:memory://p' /proc/self/cgroup) limit=memory.limit_in_bytes none=-1
fi
# The groups of earlier runs can be removed once they are empty.
rmdir "$parent"/externaldatabase-bench-* 2> /dev/null
group=$parent/externaldatabase-bench-$$
if mkdir "$group" && echo "$LIMIT_BYTES" > "$group/$limit" && echo 0 > "$group/cgroup.procs"; then
  # Deno reads the limit when it starts. Local Jobs must not count against it, because Jobs have their own pods.
  { sleep 3 && echo "$none" > "$group/$limit"; } &
else
  echo "This process runs without the chart's memory limit." >&2
fi
exec "$DENO" "$@"
