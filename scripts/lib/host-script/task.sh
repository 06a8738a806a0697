# Commands outside of steps, such as updates, migrations and backups. A long command that changes something is a task. Only one runs at a time, as a background
# job. /var/lib/quorate/task has "log", and "ended" with the task's name and exit code.

task=$S/task
task_unit=quorate-task

is_task_running() {
  [ -f "$task/log" ] && is_job_running "$task_unit"
}

is_upkeep_open() {
  [ -f "$S/upkeep/note" ] && grep -q '"turn"' "$S/upkeep/note"
}

# $1 timeout in seconds. Input: run ARGUMENT …, a query or a short change.
verb_ask() {
  ensure_temp_dir
  IFS=$TAB read -r _ line
  with_fields "$line" with_usual_umask timeout -k 2 "$1" >"$T/out" 2>"$T/err" </dev/null
  record ended "$?" "$(base64 -w0 <"$T/out")" "$(tail -c 2000 "$T/err" | base64 -w0)"
  report_pve_warnings - "$T/err"
}

# $1 task name. Input: run ARGUMENT … The arguments go through a file, because systemd would expand anything that looks like a variable.
verb_task() {
  check_fence
  ! is_task_running || refuse busy "a command from an earlier run is still running ($task_unit.service)"
  IFS=$TAB read -r _ line
  {
    mkdir -p "$task" && rm -f "$task/ended" && : >"$task/log" && printf '%s\n' "$line" >"$task/words" && printf '%s\n' "export timeout_factor=$timeout_factor" "$task_script" >"$task/run"
  } || refuse state 'cannot write to /var/lib/quorate/task'
  start_job "$task_unit" "$task/ended" "$dpkg_job_options" "$task/run" "$1"
}

# shellcheck disable=SC2016 # that shell's own
task_script='set -f
name=$1 task=${0%/*} IFS="	"
read -r words <"$task/words"
(umask 022 && LC_ALL=C exec $words) >"$task/log" 2>&1 </dev/null
echo "$name $?" >"$task/ended"'

# $1 task name. Reports its status, or nothing if it never started or a reboot ended it.
verb_tasked() {
  [ -f "$task/log" ] || return 0
  read_job_status "$task_unit" "$task/ended"
  case $job_status in
  running) record running "$(tail -c 600 "$task/log" | base64 -w0)" ;;
  "$1 "*)
    record ended "${job_status#* }" "$(tail -c 65536 "$task/log" | base64 -w0)"
    report_pve_warnings "$(print_task_vmid)" "$task/log"
    ;;
  esac
}

# Prints the guest that the task's command is about, or "-".
print_task_vmid() {
  { IFS=$TAB read -r task_program task_first task_second _ <"$task/words"; } 2>/dev/null || task_program=
  case $task_program in pct | qm | qmrestore) echo "$task_second" ;; vzdump) echo "$task_first" ;; *) echo - ;; esac
}
