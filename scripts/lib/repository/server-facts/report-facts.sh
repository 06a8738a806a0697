#!/bin/sh
# Reports what "quorate init" needs to know about a server. It changes nothing.
#
# This script is sent to the standard input of `sh -s`. Each line of the response is "fact NAME BASE64", and the last one is "fact end".
# A command that fails, such as reading a missing file, has no line.

set -u
LC_ALL=C
export LC_ALL

R=${QUORATE_ROOT-}
# On a real host, PATH is sshd's compiled-in default, which may lack the sbin directories.
[ -n "$R" ] || PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin
export PATH

# $1 is the name of the fact, and the rest is the command that prints it.
report() {
  name=$1
  shift
  output=$("$@" 2>/dev/null </dev/null) || return 0
  printf 'fact %s %s\n' "$name" "$(printf '%s' "$output" | base64 -w0)"
}

# Ends a line that the login shell may have left open.
echo
report uid id -u
# A simulated host shares its kernel, so only a file has its name.
if [ -n "$R" ] && [ -f "$R/etc/hostname" ]; then report hostname cat "$R/etc/hostname"; else report hostname uname -n; fi
report os-release cat "$R/etc/os-release"
report meminfo cat /proc/meminfo
report connection printenv SSH_CONNECTION
report links ip -json -details address show
report routes4 ip -json -4 route show default
report routes6 ip -json -6 route show default
report interfaces cat "$R/etc/network/interfaces"
report resolv.conf cat "$R/etc/resolv.conf"
report resolved.conf cat "$R/run/systemd/resolve/resolv.conf"
report proxmox test -d "$R/etc/pve"
report storage.cfg cat "$R/etc/pve/storage.cfg"
report vmlist cat "$R/etc/pve/.vmlist"
report members cat "$R/etc/pve/.members"
report cluster test -e "$R/etc/pve/corosync.conf" -o -e "$R/etc/corosync/authkey"
echo 'fact end'
