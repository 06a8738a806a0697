#!/bin/sh
# $1 fstab or crypttab. Prints a line for each problem, in the format that boot-checks.ts describes. It never prints options, which may contain a password.
set -fu
export LC_ALL=C
table=${QUORATE_ROOT-}$1
command -v findmnt >/dev/null || exit 127
[ -f "$table" ] || exit 0
# findmnt does not read a pipe.
line_file=$(mktemp) || exit
trap 'rm -f "$line_file"' EXIT

# $1 severity, $2 problem.
report() {
  case ,$options, in
  *,nofail,* | *,noauto,* | *,_netdev,* | *,x-systemd.automount,*) echo "warning: $name: $2" ;;
  *) if [ "$type" = swap ]; then echo "warning: $name: $2"; else echo "$1: $name: $2; correct the line, or add the option nofail if the host may boot without it"; fi ;;
  esac
}

is_in_crypttab() {
  grep -qs "^[[:space:]]*${device#/dev/mapper/}[[:space:]]" "${QUORATE_ROOT-}/etc/crypttab"
}

# $1 an fstab line. findmnt's own severities do not fit: it ignores nofail, only warns of an absent /dev/sdb1, and rejects a missing mount point, which systemd
# creates. It gets one line at a time, so that each message can be judged by the options of its line.
verify_line() {
  printf '%s\n' "$1" >"$line_file" || exit
  findmnt --verify --tab-file "$line_file" 2>&1 | while IFS= read -r message; do
    case $message in
    *'parse error at'*) echo "error: the line for ${device%%,*} cannot be parsed" ;;
    'findmnt: '*) echo "warning: $name was not checked: $message" ;;
    *'] unreachable'*' source: '* | *'] unreachable: '*)
      case $device in
      /dev/root) ;;
      /dev/* | [A-Z]*=*) is_in_crypttab || report missing "$device does not exist" ;;
      /*) echo "warning: $name: $device does not exist" ;;
      esac
      ;;
    *'] unsupported source tag'*) report error "${message#*] }" ;;
    # One driver can mount several on-disk types.
    *'] ext4 does not match with on-disk ext'[23] | *'] '*'does not match with on-disk ntfs' | *'] '*,*' does not match with'* | *'] fuse'*) ;;
    *'] none does not match'* | *'] '*'_member') ;;
    *' does not match with on-disk '*) report missing "${message#*] }" ;;
    *' seems unsupported by the current kernel') echo "warning: $name: ${message#*] }" ;;
    esac
  done
}

while read -r first second third options rest || [ -n "$first" ]; do
  case $first in '' | '#'*) continue ;; esac
  case $table in
  */crypttab)
    name=$first device=$second type=
    if [ -z "$device" ]; then echo "error: $name: the line names no device"; else verify_line "$device /mnt auto"; fi
    ;;
  *)
    name=$second device=$first type=$third
    verify_line "$first $second $third $options $rest"
    ;;
  esac
done <"$table"
exit 0
