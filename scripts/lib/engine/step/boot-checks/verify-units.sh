#!/bin/sh
# $1 the folder /etc/systemd/system or its copy, $2 the essential units, $3 the other units, both separated by spaces. Prints a line for each problem of these
# units, and for an ordering cycle anywhere in the boot, in the format that boot-checks.ts describes.
set -fu
export LC_ALL=C
# A simulated host has no systemd of its own.
[ -z "${QUORATE_ROOT-}" ] && command -v systemd-analyze >/dev/null || exit 127
# Generators are not run, because they may have side effects. Their last output has the mount units of fstab.
export SYSTEMD_UNIT_PATH="$1:/run/systemd/generator:"
cd / || exit

# $1 units. Whether the message is about one of them, or about one of their files.
is_about() {
  for unit in $1; do
    case $message in "$unit: "* | "Unit $unit "* | /*/"$unit"[:.]* | "${unit%%@*}@"*) return 0 ;; esac
  done
  return 1
}

# Its exit code is ignored, because it also covers other units, and because versions differ in what they count as a failure.
# shellcheck disable=SC2086
systemd-analyze verify --man=no -- $2 $3 default.target 2>&1 | sort -u | {
  cycle=
  while IFS= read -r message; do
    case $message in
    *'Found ordering cycle'*) cycle=$message && continue ;;
    *'ordering cycle'* | *'Found dependency on'* | 'Unit '*' not found.' | 'Unit '*' is masked.') continue ;;
    esac
    if is_about "$2"; then absence=missing; elif is_about "$3"; then absence=warning; else continue; fi
    case $message in
    *Refusing* | *'bad unit file setting'* | *'fatal error'* | *'failed to load'*) echo "error: $message" ;;
    *'Failed to create '* | *'is not executable'*) echo "$absence: $message" ;;
    *) echo "warning: $message" ;;
    esac
  done
  # systemd enters a cycle at a different unit each time, so the details are not compared.
  [ -z "$cycle" ] || printf 'error: systemd would skip a unit at boot to break an ordering cycle\t(%s)\n' "$cycle"
} | sed 's/^\([a-z]*: [^ :]*\):[0-9]*:/\1:/'
