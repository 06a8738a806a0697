# Commands that are no part of a step: updates, migrations, backups. One that changes something runs in a unit of its own, one at a time, and outlives whoever
# asked for it. In /var/lib/quorate/task: log; ended (its name and exit code).

task=$S/task
task_unit=quorate-task.service

is_task_running() {
  [ -f "$task/log" ] && may_be_running "$task_unit"
}

is_upkeep_open() {
  [ -f "$S/upkeep/note" ] && grep -q '"turn"' "$S/upkeep/note"
}

# $1 seconds. Input: run ARGUMENT …, which changes nothing.
verb_ask() {
  scratch
  IFS=$TAB read -r _ line
  with_fields "$line" timeout -k 2 "$1" >"$T/out" 2>"$T/err" </dev/null
  record ended "$?" "$(base64 -w0 <"$T/out")" "$(tail -c 2000 "$T/err" | base64 -w0)"
}

# $1 its name. Input: run ARGUMENT …  They go by way of a file: systemd would fill in what looks like a variable.
verb_task() {
  check_fence
  ! is_task_running || refuse busy "a command of an earlier run is still at work ($task_unit)"
  scratch
  IFS=$TAB read -r _ line
  {
    mkdir -p "$task" && rm -f "$task/ended" && : >"$task/log" && printf '%s\n' "$line" >"$task/words" && printf '%s\n' "$task_script" >"$task/run"
  } || refuse state 'cannot write in /var/lib/quorate/task'
  systemd-run --quiet --collect "--unit=$task_unit" --property=KillMode=process --property=TimeoutStopSec=900 \
    /bin/sh "$task/run" "$1" >"$T/err" 2>&1 </dev/null || refuse unit "systemd does not start it: $(excerpt "$T/err")"
}

# shellcheck disable=SC2016 # that shell's own
task_script='set -f
name=$1 task=${0%/*} IFS="	"
read -r words <"$task/words"
(umask 022 && LC_ALL=C exec $words) >"$task/log" 2>&1 </dev/null
echo "$name $?" >"$task/ended"'

# $1 its name. Says nothing of one that never began, or that a restart of the host ended.
verb_tasked() {
  if is_task_running; then
    record running
  elif [ -f "$task/ended" ] && read -r task_name task_exit <"$task/ended" && [ "$task_name" = "$1" ]; then
    record ended "$task_exit" "$(tail -c 65536 "$task/log" | base64 -w0)"
  fi
}

# What needs a person, as the host has found out by itself.
show_troubles() {
  ! is_task_running || record task-running
  ! is_upkeep_open || record upkeep-open
  [ ! -f "$S/upkeep/pinned" ] || show_kernel_pin
  [ -f "$R/etc/quorate/promises.json" ] || return 0
  if [ -n "$(find "$R/run/quorate-health" -mmin -20 2>/dev/null)" ]; then
    record troubles "$(head -c 65536 "$R/run/quorate-health" | base64 -w0)"
  else
    record troubles-unknown
  fi
}

# The kernel that upkeep has pinned, and the one that failed its trial; "-" for what is not known.
show_kernel_pin() {
  IFS=' ' read -r _ pinned_kernel <"$S/upkeep/pinned"
  failed_kernel=$(sed -n 's/.*"badKernel":"\([^"]*\)".*/\1/p' "$S/upkeep/note" 2>/dev/null)
  [ -e "$R/boot/vmlinuz-$failed_kernel" ] || failed_kernel=
  record kernel-pin "${pinned_kernel:--}" "${failed_kernel:--}"
}
