# Background jobs: tasks, package installations, the creation of a guest, and pvecm. A job runs in a transient unit, which outlives the deployer, and writes its
# result to a file when it ends. Until then, that file is missing or says "begun". Only systemd knows whether a job is running, so one that was killed or ended
# by a reboot is noticed at once.

# For a job that may run dpkg. Stopping the unit does not interrupt dpkg, and a shutdown waits for it, as it does for apt-daily-upgrade.service.
dpkg_job_options='--property=KillMode=process --property=TimeoutStopSec=900'

# $1 unit without its suffix, $2 result file, $3 options for systemd-run, then a script and its arguments. The unit is active when this returns.
start_job() {
  ensure_temp_dir
  job_unit=$1.service job_file=$2 job_options=$3
  shift 3
  # Word splitting is intended.
  # shellcheck disable=SC2086
  systemd-run --quiet --collect "--unit=$job_unit" $job_options /bin/sh "$@" >"$T/err" 2>&1 </dev/null || {
    rm -f "$job_file"
    refuse unit "systemd failed to start $job_unit: $(print_excerpt "$T/err")"
  }
}

# $1 unit without its suffix.
is_job_running() {
  may_be_running "$1.service"
}

# $1 result file. Sets job_status to its line, to none if it is missing, or to broken if the job has begun but not written a result.
read_job_result() {
  job_status=none
  [ ! -f "$1" ] || IFS= read -r job_status <"$1"
  case $job_status in begun*) job_status=broken ;; esac
}

# $1 unit without its suffix, $2 result file. Sets job_status to running, or as read_job_result does. The file is read last, because the job may end in between.
read_job_status() {
  if is_job_running "$1"; then job_status=running; else read_job_result "$2"; fi
}

# The same for a job whose file says "begun" while it runs. Every inspection calls this, so systemd is asked only about an unfinished job. Earlier versions
# started these jobs with a timer, which may not have fired yet.
read_begun_job_status() {
  read_job_result "$2"
  [ "$job_status" = broken ] || return 0
  if may_be_running "$1.timer"; then job_status=running; else read_job_status "$1" "$2"; fi
}

# $1 log file. Prints its end as a field of a record.
print_job_output() {
  job_output=
  [ ! -f "$1" ] || job_output=$(tail -n 3 "$1" | tr -d '\r' | tr '\t\n' '  ' | head -c 600)
  printf '%s' "${job_output:-nothing}" | base64 -w0
}
