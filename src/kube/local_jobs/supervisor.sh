# shellcheck shell=bash
# Creates the folder `TMPDIR`, runs its arguments and exits with their status. When its input ends, it kills the
# program's process group and removes the folder. The kernel ends that input even if the operator is killed.
#
# `set -m` gives each background command its own process group, also on macOS, which has no `setsid`.
mkdir -m 700 "$TMPDIR" || exit
exec 2> /dev/null
set -m
"$@" < /dev/null &
program=$!
{ trap '' HUP INT TERM; read -r; kill -KILL -- -$program; rm -rf "$TMPDIR"; } <&0 &
set +m
wait $program
