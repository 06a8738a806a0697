#!/bin/sh
# Tells all that a node cannot be made again without, as one archive. Nothing on the host changes: copies are made in /run, and go again.
#
# It arrives as host.sh of the deployment does: on the standard input of `sh -s`, followed by "main TEXT". The text is "keep", and "end" as its last
# line. Lines of the answer are fields between tabs, and its last line is "end".
#
# In the archive: etc, root/.ssh and var/lib/quorate/keys as they are on the host; on Proxmox VE also pve, the files of /etc/pve as they can be read
# without pmxcfs, and config.db, the database that pmxcfs makes them from.

set -u
umask 077
LC_ALL=C
export LC_ALL

R=${QUORATE_ROOT-}
TAB='	'
# On a real host PATH is what sshd was built with, and that may lack the sbin folders.
[ -n "$R" ] || PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin
export PATH

# $1 what is the matter.
refuse() {
  printf 'refused%s%s\nend\n' "$TAB" "$(printf '%s: %s' "$1" "$(tail -n 2 "$T/err" 2>/dev/null | head -c 300)" | base64 -w0)"
  exit 3
}

main() {
  T=$(mktemp -d "$R/run/quorate.XXXXXX") || exit 4
  # Who is gone before the end leaves nothing: dash runs what EXIT names only where the shell itself exits.
  trap 'exit 1' HUP INT TERM PIPE
  trap 'rm -rf "$T"' EXIT
  mkdir "$T/own"
  database=$R/var/lib/pve-cluster/config.db
  if [ -f "$database" ]; then
    # pmxcfs goes on writing: only sqlite3 makes a copy that is whole (it comes with pve-cluster).
    sqlite3 "$database" ".backup '$T/own/config.db'" 2>"$T/err" </dev/null || refuse 'the database of /etc/pve cannot be copied'
    mkdir "$T/own/pve"
    cp -r "$R"/etc/pve/* "$T/own/pve/" 2>"$T/err" || refuse '/etc/pve cannot be read'
  fi
  set --
  for path in etc root/.ssh var/lib/quorate/keys; do
    [ ! -e "$R/$path" ] || set -- "$@" "$path"
  done
  # 1: a file changed while it was read, which is a log or a lease.
  tar -czf "$T/archive" --one-file-system --exclude=etc/pve -C "$R/" "$@" -C "$T/own" . 2>"$T/err" </dev/null ||
    [ $? -eq 1 ] || refuse 'tar failed'
  printf 'archive%s%s\nend\n' "$TAB" "$(base64 -w0 <"$T/archive")"
}
