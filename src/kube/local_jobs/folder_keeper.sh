# shellcheck shell=bash
# Creates a folder, and removes it when its input ends. A program that is being killed can still add a file.
mkdir -m 700 "$1" || exit
{ trap '' HUP INT TERM; read -r; rm -rf "$1" || { sleep 1; rm -rf "$1"; }; } <&0 &> /dev/null &
