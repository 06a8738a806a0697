# Ceph's part of upkeep.sh, which sets the variables.

report_ceph() {
  [ ! -f "$state/noout" ] || report ceph-noout "$(cat "$state/noout")"
  ! grep -qs '^rbd:' "$R/etc/pve/storage.cfg" || report ceph-storage rbd
  # Ceph's packages do not restart the daemons. The version that a daemon reports lacks the package's revision, so its program file is checked instead.
  for kind in mon mgr osd mds; do
    for data in "$R/var/lib/ceph/$kind"/*-*; do
      [ -d "$data" ] || continue
      id=${data##*/}
      id=${id#*-}
      case $(readlink "$R/proc/$(systemctl show -P MainPID "ceph-$kind@$id.service")/exe") in
      *' (deleted)') report ceph-outdated "$kind.$id $(ceph --version)" ;;
      esac
    done
  done
}

# $1 … the OSDs whose noout flag belongs to quorate.
record_noout() {
  [ $# -gt 0 ] || { rm -f "$state/noout" && sync "$state"; return; }
  mkdir -p "$state" && printf '%s\n' "$*" >"$state/noout.tmp" && sync "$state/noout.tmp" && mv "$state/noout.tmp" "$state/noout" && sync "$state"
}

# $1 set-group or unset-group, $2 … the OSDs.
change_noout() {
  action=$1
  shift
  [ $# -eq 0 ] || timeout -k 5 $((30 * ${timeout_factor:-1})) ceph --connect-timeout $((10 * ${timeout_factor:-1})) osd "$action" noout "$@"
}

# $1 the new record, $2 the OSDs to change. One command does both, so that a killed run cannot leave a record that would claim a flag that a person sets later.
# shellcheck disable=SC2086 # lists of OSDs
set_noout() { record_noout $1 && change_noout set-group $2; }
# shellcheck disable=SC2086 # lists of OSDs
unset_noout() { change_noout unset-group $2 && record_noout $1; }
