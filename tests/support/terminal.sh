#!/bin/bash
# Runs a command as a new user does: in a pseudo-terminal, in a fresh copy of the repository, with empty caches.
#
#   terminal.sh FOLDER COMMAND [UID]
#
# FOLDER becomes the home directory, which a second terminal can share. Standard input is the keyboard, and standard output
# the screen. The exit code is that of COMMAND. Only root can choose another UID.
set -euo pipefail
home=$1 command=$2 uid=${3:-$EUID}
cd "$(dirname "$0")/../.."
if [ ! -d "$home/clone" ]; then
  mkdir -p "$home/clone"
  tar -c --exclude=./.git --exclude-from=<(sed 's:^/:./:; s:/$::' .gitignore) . | tar -x --no-same-owner -C "$home/clone"
fi
[ ! -f ~/.npmrc ] || cp ~/.npmrc "$home" # It may name a mirror.
cd "$home/clone"

as_user=()
if [ "$uid" != "$EUID" ]; then
  chown -R "$uid:$uid" "$home"
  as_user=(setpriv --reuid="$uid" --regid="$uid" --clear-groups)
fi
# With CI or DENO_NO_PROMPT set, programs behave as if nobody were watching.
unset CI DENO_NO_PROMPT NO_COLOR DENO_DIR DENO_INSTALL_ROOT XDG_CACHE_HOME "${!npm_@}" NPM_CONFIG_CACHE
export HOME=$home SHELL=/bin/bash TERM=xterm
# A shell's background job ignores SIGINT, and its children would inherit that.
exec env --default-signal "${as_user[@]}" script --quiet --return --flush --command "stty cols 120 rows 40; $command" /dev/null
