#!/bin/sh
# Outputs one archive with everything needed to rebuild a node. The host is not modified; temporary copies are created in /run and then removed.
#
# Like the deployment's host.sh, this script is sent to the standard input of `sh -s`, followed by "main TEXT". TEXT is "keep", with "end" as its last line. The response
# consists of lines of tab-separated fields, and its last line is "end".
#
# The archive contains etc, root/.ssh and var/lib/quorate/keys unchanged. On Proxmox VE it also contains pve (the files of /etc/pve, readable without pmxcfs) and
# config.db (the pmxcfs database), and the snippets of its dir storages.

set -u
umask 077
LC_ALL=C
export LC_ALL

R=${QUORATE_ROOT-}
TAB='	'
# On a real host, PATH is sshd's compiled-in default, which may lack the sbin directories.
[ -n "$R" ] || PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin
export PATH

# $1 is the error message.
refuse() {
  printf 'refused%s%s\nend\n' "$TAB" "$(printf '%s: %s' "$1" "$(tail -n 2 "$T/err" 2>/dev/null | head -c 300)" | base64 -w0)"
  exit 3
}

# The folders of "local" and of the other dir storages for snippets.
list_storage_folders() {
  echo /var/lib/vz
  [ ! -f "$R/etc/pve/storage.cfg" ] || awk -v RS= '/(^|\n)dir:/ && /snippets/ && match($0, /path[ \t]+\/[^\n]*/) {
    path = substr($0, RSTART, RLENGTH); sub(/^path[ \t]+/, "", path); if (path != "/var/lib/vz") print path }' "$R/etc/pve/storage.cfg"
}

main() {
  T=$(mktemp -d "$R/run/quorate.XXXXXX") || exit 4
  # Cleans up after a disconnect too. dash runs the EXIT trap only if the shell itself exits, not if a signal kills it.
  trap 'exit 1' HUP INT TERM PIPE
  trap 'rm -rf "$T"' EXIT
  mkdir "$T/own"
  database=$R/var/lib/pve-cluster/config.db
  if [ -f "$database" ]; then
    # pmxcfs keeps writing, so only sqlite3 (installed with pve-cluster) can take a consistent copy.
    sqlite3 "$database" ".backup '$T/own/config.db'" 2>"$T/err" </dev/null || refuse 'the database of /etc/pve cannot be copied'
    mkdir "$T/own/pve"
    cp -r "$R"/etc/pve/* "$T/own/pve/" 2>"$T/err" || refuse '/etc/pve cannot be read'
  fi
  set --
  for path in etc root/.ssh var/lib/quorate/keys; do
    [ ! -e "$R/$path" ] || set -- "$@" "$path"
  done
  # Guests do not start without their hook scripts and cloud-init files.
  while IFS= read -r path; do
    [ ! -d "$R$path/snippets" ] || set -- "$@" "${path#/}/snippets"
  done <<FOLDERS
$(list_storage_folders)
FOLDERS
  # Exit code 1 means that a file, such as a log or a lease, changed while it was read.
  tar -czf "$T/archive" --one-file-system --exclude=etc/pve -C "$R/" "$@" -C "$T/own" . 2>"$T/err" </dev/null ||
    [ $? -eq 1 ] || refuse 'tar failed'
  printf 'archive%s%s\nend\n' "$TAB" "$(base64 -w0 <"$T/archive")"
}
