# Ceph's part of upkeep.sh, which sets the variables.

report_ceph() {
  [ ! -f "$state/noout" ] || report ceph-noout "$(cat "$state/noout")"
  for marker in "$state"/noout-unconfirmed.*; do
    [ ! -e "$marker" ] || report ceph-noout-unconfirmed "${marker##*/noout-unconfirmed.}"
  done
  for data in "$R"/var/lib/ceph/*-*/*.*/unit.run; do
    data=${data%/*}
    case ${data##*/} in mon.* | mgr.* | osd.* | mds.*) report ceph-container "${data##*/}" ;; esac
  done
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

# In these functions, $1 is the OSDs that stay in the record, and $2 the OSDs to change.
# The record never lists a flag that may be unset, because a person could set that flag later. During a change, the OSD has only a marker.
# shellcheck disable=SC2086 # lists of OSDs
begin_noout() {
  mkdir -p "$state" || return
  for osd in $2; do touch "$state/noout-unconfirmed.$osd" || return; done
  record_noout $1
}

# shellcheck disable=SC2086 # lists of OSDs
confirm_noout() {
  record_noout $1 || return
  for osd in $2; do rm -f "$state/noout-unconfirmed.$osd" || return; done
}

# shellcheck disable=SC2086 # lists of OSDs
set_noout() { begin_noout "$1" "$2" && change_noout set-group $2 && confirm_noout "$1 $2" "$2"; }
# shellcheck disable=SC2086 # lists of OSDs
unset_noout() { begin_noout "$1" "$2" && change_noout unset-group $2 && confirm_noout "$1" "$2"; }
