#!/bin/sh
# The host side of a deployment: POSIX sh, coreutils, util-linux (flock, unshare, mount), perl-base and systemd; nothing has to be installed for it.
#
# Its parts are the files beside this one, joined by host-script.ts.
#
# It arrives on the standard input of `sh -s`, followed by "main TEXT": the verb and its words in the first line, then the input, and "end" as
# the last line. Input and answer are lines of fields between tabs, no field empty. The last line of an answer is "end" too, so one that
# broke off is never taken for a whole one. Free text is base64.
#
# Every program that is started takes its time, and a subshell is one: what a function finds out it leaves in a variable.
#
# What a generation is in is told by the one marker file in its folder: (none) open, staged, armed, confirmed, done; reverting, reverted.
# Every way from one to the next is one rename, so confirming and reverting cannot both happen. Where several hosts change in lockstep, all but
# one are prepared between armed and confirmed: what that one does decides for them, and without its word their units are stopped.

set -fu
umask 077
LC_ALL=C
export LC_ALL

R=${QUORATE_ROOT-}
S=$R/var/lib/quorate
TAB='	'
NL='
'
# On a real host PATH is what sshd was built with, and that may lack the sbin folders.
[ -n "$R" ] || PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin
export PATH
T=
patient=
activating=
input=
own_uid=unknown
while read -r status_name _ status_uid _; do
  [ "$status_name" = Uid: ] || continue
  own_uid=$status_uid
  break
done </proc/self/status
# An embedded node whose own programs write down who owns what says that everybody is root there.
if [ "$own_uid" = 0 ] || [ "${R:+${QUORATE_OWNERS-}}" = noted ]; then AM_ROOT=yes; else AM_ROOT=no; fi

record() {
  printf '%s' "$1"
  shift
  for field; do printf '\t%s' "$field"; done
  printf '\n'
}

# $1 a line of fields, then a function and its first words: calls it with the fields behind them.
with_fields() {
  fields=$1
  shift
  IFS=$TAB
  # shellcheck disable=SC2086
  set -- "$@" $fields
  unset IFS
  "$@"
}

# $1 code, $2 what is the matter. Ends the run.
refuse() {
  release_cfs_lock
  [ -z "$activating" ] || append_journal stopped
  record refused "$1" "$(printf '%s' "$2" | base64 -w0)"
  record end
  exit "$refused_exit"
}
refused_exit=3

# What a command said, cut where no word is cut: the beginning of a secret could not be told from other text any more.
print_excerpt() {
  excerpt_text=$(head -c 301 "$1" | tr '\t\n' '  ')
  [ "${#excerpt_text}" -le 300 ] || case $excerpt_text in
  # An ellipsis. One character outside ASCII would double the size of the whole script in the deployer's memory, for every call.
  *' '*) excerpt_text="${excerpt_text% *} $(printf '\342\200\246')" ;;
  *) excerpt_text='(one word of more than 300 bytes)' ;;
  esac
  printf '%s' "${excerpt_text% }"
}

# $1 seconds, then a program of Proxmox VE that changes something. They create folders with their caller's umask, and under 077 an unprivileged container cannot
# enter its own root (pve-container 6.1.10).
run_pve() { (umask 022 && exec timeout -k 2 "$@"); }

# $1 unit. While systemd re-executes itself, as it does in an update of libc6, systemctl only prints an error. Then the unit may still be running.
may_be_running() {
  unit_answer=$(systemctl is-active "$1" 2>&1 </dev/null) && return 0
  case $unit_answer in '' | inactive | failed | unknown) return 1 ;; esac
}

ensure_temp_dir() {
  [ -z "$T" ] || return 0
  if [ -d "$R/run" ]; then T=$(mktemp -d "$R/run/quorate.XXXXXX"); else T=$(mktemp -d); fi || exit 4
  trap 'rm -rf "$T"' EXIT
}

# Sets up_seconds, whole seconds since the host was started: the one clock that nobody sets.
read_uptime() {
  if [ -n "$R" ] && [ -r "$R/proc/uptime" ]; then up_file=$R/proc/uptime; else up_file=/proc/uptime; fi
  IFS='. ' read -r up_seconds _ <"$up_file"
}

# What a damaged disk has left of a file may be no number.
is_number() {
  case $1 in '' | *[!0-9]*) return 1 ;; esac
}

# Sets boot_word.
read_boot_id() {
  boot_file=/proc/sys/kernel/random/boot_id
  [ -z "$R" ] || [ ! -r "$R$boot_file" ] || boot_file=$R$boot_file
  IFS= read -r boot_word <"$boot_file"
}

# The lock is held only while files on disk and markers are changed, never while a unit is told something: no daemon can inherit it.
# A timer and the guard wait for as long as it takes: nobody would call them again.
lock() {
  exec 9>"$S/lock"
  if [ -n "$patient" ]; then flock 9; else flock -w 30 9; fi || refuse busy 'another process has held /var/lib/quorate/lock for 30 s'
  is_locked=yes
}
unlock() {
  exec 9>&-
  is_locked=
}
is_locked=

# Where /etc/pve is not mounted nothing of it is seen, though all may be there; and a file written there is hidden later, or keeps pmxcfs from mounting it again.
check_pmxcfs_mounted() {
  [ -e "$R/etc/pve/.version" ] || {
    echo '/etc/pve is not mounted (systemctl status pve-cluster)' >&2
    return 1
  }
}

ensure_state_dir() {
  [ -d "$S" ] || mkdir -p "$S" || refuse state 'cannot make /var/lib/quorate'
}

# In which form everything in /var/lib/quorate is kept. Whoever raises it has write_state_format bring there what earlier versions left.
STATE_FORMAT=1

# With the lock. What was kept before there were numbers is in the first form.
write_state_format() {
  [ -f "$S/format" ] || write_line_atomically "$S/format" "$STATE_FORMAT" || refuse state 'cannot write in /var/lib/quorate'
}

# What a later version keeps here could mean something else to us. What a step left to be taken back is not asked: its own version does that.
refuse_newer_state() {
  [ -f "$S/format" ] || return 0
  state_format=
  IFS= read -r state_format <"$S/format"
  case $state_format in
  "$STATE_FORMAT") ;;
  '' | *[!0-9]*) refuse state '/var/lib/quorate/format is not what was written there: where no later version of quorate was at work, remove it' ;;
  *) refuse later "a later version of quorate keeps its state there, in form $state_format, and this one knows $STATE_FORMAT: deploy with that version" ;;
  esac
}

# Standard input becomes the file, whole or not at all, and lasts.
write_atomically() {
  cat >"$1.tmp" && commit_temp_files "$1"
}

# $1 file, $2 its one line: the same.
write_line_atomically() {
  printf '%s\n' "$2" >"$1.tmp" && commit_temp_files "$1"
}

# $1 … files of one folder, each written whole with ".tmp" behind its name. The disk is waited for once, however many they are.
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

# $1 lines, then a command, which gets them as its last words. Without lines it is not called.
with_lines() {
  lines=$1
  shift
  IFS=$NL
  # shellcheck disable=SC2086
  set -- "$@" $lines
  unset IFS
  [ -z "$lines" ] || "$@"
}

# $1 line, $2 lines, with a line end before the first one and behind each.
has_line() {
  case $2 in *"$NL$1$NL"*) ;; *) return 1 ;; esac
}

release_cfs_lock() {
  [ -z "$shared_lock" ] || rmdir "$shared_lock" 2>/dev/null
  shared_lock=
}
shared_lock=
