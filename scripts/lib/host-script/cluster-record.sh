# Writes the records in /etc/pve/quorate, which all nodes see.

# $1 path below that folder, $2 its only line.
write_cluster_record() {
  check_pmxcfs_mounted || return
  # The write hangs if pmxcfs does. The inner shell expands the variables.
  # shellcheck disable=SC2016
  timeout -k 2 $((30 * timeout_factor)) /bin/sh -c 'mkdir -p "${1%/*}" && printf "%s\n" "$2" >"$1.new" && mv -f "$1.new" "$1"' sh "$R/etc/pve/quorate/$1" "$2" </dev/null
}
