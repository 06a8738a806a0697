#!/bin/sh
# The changes that maintenance makes on a node itself. $1 is one of the verbs at the end. Each can be repeated.
set -u
R=${QUORATE_ROOT-}
record=$R/var/lib/quorate/maintenance
units=/etc/systemd/system
# Sorts after other drop-ins, so that its ExecStart wins.
drop_in=zz-quorate-maintenance.conf
umask 022

# $1 path, $2 … its lines.
write_file() {
  file=$1
  shift
  mkdir -p "${file%/*}" && printf '%s\n' "$@" >"$file.tmp" && sync "$file.tmp" && mv "$file.tmp" "$file" && sync "${file%/*}"
}

# $1 unit, $2 … the lines of its drop-in.
add_drop_in() {
  unit=$1
  shift
  write_file "$R$units/$unit.d/$drop_in" '# Written by quorate. "quorate maintenance end" removes this file.' "$@" && systemctl daemon-reload
}

remove_drop_in() {
  rm -f "$R$units/$1.d/$drop_in" || return
  rmdir "$R$units/$1.d" 2>/dev/null
  systemctl daemon-reload
}

case $1 in
record) write_file "$record" "$2" ;;
forget) rm -f "$record" && sync "${record%/*}" ;;
# The unit must stay active, because its ExecStop shuts guests down before the node. Stopping it would do so at once.
hold_guests) add_drop_in pve-guests.service '[Service]' 'ExecStart=' 'ExecStart=/bin/true' ;;
release_guests) remove_drop_in pve-guests.service ;;
hold_unit) add_drop_in "$2" '[Unit]' "ConditionPathExists=!$units/$2.d/$drop_in" && systemctl stop "$2" ;;
release_unit) remove_drop_in "$2" && systemctl start "$2" ;;
*) exit 2 ;;
esac
