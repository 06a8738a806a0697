#!/bin/sh
# The host script: the part of quorate that runs on hosts. It needs only POSIX sh, coreutils, util-linux (flock, unshare, mount), perl-base and systemd, so
# nothing has to be installed.
#
# Each .sh file in this folder is a part of it. parts.ts declares which parts a verb needs.
#
# The script arrives on the standard input of `sh -s`, followed by "main TEXT". TEXT has the verb and its arguments in the first line, then the input, and "end"
# as the last line. Input and answer are lines of non-empty fields separated by tabs. An answer also ends with "end", so a truncated answer can be detected.
# Free text is base64.
#
# Functions return their results in global variables, because every subshell costs a fork. The common ones are R (the root folder, empty on a real host), S (the
# state folder), G (the folder of the selected generation) and T (the temporary folder of this call).
#
# The state of a generation is the name of the one marker file in its folder: open (no marker), staged, armed, confirmed and done, or reverting and reverted.
# Every transition is one rename, so a generation cannot be both confirmed and rolled back. In a lockstep step, all hosts but one have the state "prepared"
# between armed and confirmed. The outcome on that one host decides for all of them, and they stop their units if they do not learn it.

set -fu
umask 077
LC_ALL=C
export LC_ALL

R=${QUORATE_ROOT-}
S=$R/var/lib/quorate
TAB='	'
NL='
'
# On a real host, PATH is sshd's built-in default, which may lack the sbin folders.
[ -n "$R" ] || PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin
export PATH
# Multiplies the time limits. host-script.ts replaces this line for a host with a timeoutFactor. Scripts that run as queries inherit the variable.
export timeout_factor=1
T=
waits_forever=
activating=
input=
own_uid=unknown
while read -r status_name _ status_uid _; do
  [ "$status_name" = Uid: ] || continue
  own_uid=$status_uid
  break
done </proc/self/status
# On a simulated host whose programs record file ownership themselves, every user counts as root.
if [ "$own_uid" = 0 ] || [ "${R:+${QUORATE_OWNERS-}}" = noted ]; then AM_ROOT=yes; else AM_ROOT=no; fi

record() {
  printf '%s' "$1"
  shift
  for field; do printf '\t%s' "$field"; done
  printf '\n'
}

# $1 a line of fields, then a command. Runs the command with the fields appended as arguments.
with_fields() {
  fields=$1
  shift
  IFS=$TAB
  # shellcheck disable=SC2086
  set -- "$@" $fields
  unset IFS
  "$@"
}

# $1 refusal code, $2 message. Ends the call.
refuse() {
  release_cfs_lock
  [ -z "$activating" ] || append_journal stopped
  record refused "$1" "$(printf '%s' "$2" | base64 -w0)"
  record end
  exit "$refused_exit"
}
refused_exit=3

# $1 a file with a command's output. Prints up to 300 bytes of it. It cuts between words, because a partial secret could not be recognised and masked.
print_excerpt() {
  excerpt_text=$(head -c 301 "$1" | tr '\t\n' '  ')
  [ "${#excerpt_text}" -le 300 ] || case $excerpt_text in
  # An ellipsis. A literal non-ASCII character would double the size of the script in the deployer's memory.
  *' '*) excerpt_text="${excerpt_text% *} $(printf '\342\200\246')" ;;
  *) excerpt_text='(one word of more than 300 bytes)' ;;
  esac
  printf '%s' "${excerpt_text% }"
}

# $1 … a program that may use Proxmox VE. Those create folders with the caller's umask, even in a query, which activates a storage. With 077, an unprivileged
# container can enter neither its own root (pve-container 6.1.10) nor the folder in which vzdump prepares its backup (pve-storage 9.1.7).
with_usual_umask() { (umask 022 && exec "$@"); }

# $1 the program of an action. Other programs keep the private umask, because they may write secrets.
is_pve_program() { case ${1##*/} in pct | qm | qmrestore | vzdump | pve*) ;; *) return 1 ;; esac }

# $1 a VMID or "-", then files with a command's output. Proxmox VE's programs exit with 0 after a warning. Any reply may have these records.
report_pve_warnings() {
  warned_vmid=$1
  shift
  is_number "$warned_vmid" || warned_vmid=-
  for warned_file; do
    [ ! -s "$warned_file" ] || awk -v "vmid=$warned_vmid" '/(^|[ \t\r])WARN: / && count++ < 20 { print "warning\t" vmid "\t" substr($0, index($0, "WARN: ")) }' "$warned_file"
  done
  return 0
}

# $1 timeout in seconds, then a Proxmox VE command that changes something.
run_pve() {
  pve_seconds=$(($1 * timeout_factor))
  shift
  with_usual_umask timeout -k 2 "$pve_seconds" "$@"
  pve_exit=$?
  [ "$pve_exit" -ne 124 ] || print_too_slow "$pve_seconds" >&2
  return "$pve_exit"
}

# $1 the seconds after which a command was killed. The advice is timeoutAdvice of too-slow.ts.
print_too_slow() { echo "too slow, stopped after $1 s; for more time, raise timeoutFactor in lab.yaml"; }

# $1 unit. While systemd re-executes itself, as in an update of libc6, systemctl only prints an error. The unit may still be running then.
may_be_running() {
  unit_answer=$(systemctl is-active "$1" 2>&1 </dev/null) && return 0
  case $unit_answer in '' | inactive | failed | unknown) return 1 ;; esac
}

ensure_temp_dir() {
  [ -z "$T" ] || return 0
  if [ -d "$R/run" ]; then T=$(mktemp -d "$R/run/quorate.XXXXXX"); else T=$(mktemp -d); fi || exit 4
  trap 'rm -rf "$T"' EXIT
}

# Sets up_seconds to the whole seconds since boot. Unlike the wall clock, uptime cannot be set.
read_uptime() {
  if [ -n "$R" ] && [ -r "$R/proc/uptime" ]; then up_file=$R/proc/uptime; else up_file=/proc/uptime; fi
  IFS='. ' read -r up_seconds _ <"$up_file"
}

# Values from state files are checked with this, because a disk error may have corrupted them.
is_number() {
  case $1 in '' | *[!0-9]*) return 1 ;; esac
}

# Sets boot_id.
read_boot_id() {
  boot_file=/proc/sys/kernel/random/boot_id
  [ -z "$R" ] || [ ! -r "$R$boot_file" ] || boot_file=$R$boot_file
  IFS= read -r boot_id <"$boot_file"
}

# The state lock is held only while files on disk and markers change. It is never held during a unit action, so no daemon can inherit it. Timers and the boot
# guard wait without a limit, because nothing would call them again.
lock() {
  exec 9>"$S/lock"
  if [ -n "$waits_forever" ]; then flock 9; else flock -w $((30 * timeout_factor)) 9; fi || refuse busy "another process has held /var/lib/quorate/lock for $((30 * timeout_factor)) s"
  is_locked=yes
}
unlock() {
  exec 9>&-
  is_locked=
}
is_locked=

# While /etc/pve is not mounted, its files look absent. A file written there is hidden later, or prevents pmxcfs from mounting.
check_pmxcfs_mounted() {
  [ -e "$R/etc/pve/.version" ] || {
    echo '/etc/pve is not mounted (systemctl status pve-cluster)' >&2
    return 1
  }
}

ensure_state_dir() {
  [ -d "$S" ] || mkdir -p "$S" || refuse state 'cannot create /var/lib/quorate'
}

# The format version of /var/lib/quorate. If you raise it, make write_state_format migrate the state of earlier versions.
STATE_FORMAT=1

# Needs the state lock. State without a format file has format 1.
write_state_format() {
  [ -f "$S/format" ] || write_line_atomically "$S/format" "$STATE_FORMAT" || refuse state 'cannot write to /var/lib/quorate'
}

# This version could misread the state of a newer one. Timers and the boot guard skip this check, because they run the script version that stored their state.
refuse_newer_state() {
  [ -f "$S/format" ] || return 0
  state_format=
  IFS= read -r state_format <"$S/format"
  case $state_format in
  "$STATE_FORMAT") ;;
  '' | *[!0-9]*) refuse state '/var/lib/quorate/format is damaged: remove it, unless a newer version of quorate has deployed to this host' ;;
  *) refuse later "a newer version of quorate wrote state format $state_format on this host, but this version supports only format $STATE_FORMAT: deploy with the newer version" ;;
  esac
}

# $1 file. Replaces it with standard input, atomically and durably.
write_atomically() {
  cat >"$1.tmp" && commit_temp_files "$1"
}

# $1 file, $2 its only line. Like write_atomically.
write_line_atomically() {
  printf '%s\n' "$2" >"$1.tmp" && commit_temp_files "$1"
}

# $1 … files in one folder, each already written as FILE.tmp. Syncs them all at once and renames them into place.
commit_temp_files() {
  place_folder=${1%/*}
  for place; do
    set -- "$@" "$place.tmp"
    shift
  done
  sync "$@" || return 1
  for place; do mv -fT "$place" "${place%.tmp}" || return 1; done
  sync "$place_folder"
}

# $1 lines, then a command. Runs the command with the lines appended as arguments, unless there are none.
with_lines() {
  lines=$1
  shift
  IFS=$NL
  # shellcheck disable=SC2086
  set -- "$@" $lines
  unset IFS
  [ -z "$lines" ] || "$@"
}

# $1 line, $2 a list of lines that starts and ends with a newline.
has_line() {
  case $2 in *"$NL$1$NL"*) ;; *) return 1 ;; esac
}

# It is here and not in pmxcfs-locks.sh, because refuse calls it.
release_cfs_lock() {
  [ -z "$held_cfs_lock" ] || rmdir "$held_cfs_lock" 2>/dev/null
  held_cfs_lock=
}
held_cfs_lock=
