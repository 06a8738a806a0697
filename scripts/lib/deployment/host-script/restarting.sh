# A guest that a step starts anew: what it was given holds only from then on. The act in the plan is "pct reboot VMID" or "qm reboot VMID"; it is carried out on
# whichever node the guest is, and only where something waits for it. Read in pve-container 6.1.10 (LXC.pm vm_reboot, which kills what does not end in time)
# and qemu-server 9.2.6 (QemuServer.pm vm_reboot, which gives up; the start comes from qmeventd, some seconds later).

# An act.
is_restart() { case "$*" in 'pct reboot '* | 'qm reboot '*) ;; *) return 1 ;; esac }

# $1 seconds, $2 VMID. What does not run, has been started anew meanwhile, or is gone, is left alone.
restart_guest() {
  uptime_seconds
  restart_until=$((up_seconds + $1))
  find_definition "$2"
  guest_waits "$2" || return 0
  note "restarting $2" && tell_power "$1" "$2" reboot --timeout 60 || return 1
  while guest_waits "$2" || ! guest_runs "$2"; do
    uptime_seconds
    [ "$up_seconds" -lt "$restart_until" ] || {
      echo "guest $2 was to start anew, and does not run with what it was given" >&2
      return 1
    }
    sleep 1
  done
}

# $1 VMID, of a step that is taken back: what it had before is set again already, and holds from its next start on. Where that has brought it down it is started.
restart_back() {
  noted "restarting $1" || return 0
  find_definition "$1"
  [ -n "$guest_at" ] || return 0
  if ! guest_runs "$1"; then
    tell_power 100 "$1" start
  elif guest_waits "$1"; then
    tell_power 100 "$1" reboot --timeout 60
  fi
}

# $1 VMID, after find_definition.
guest_waits() { [ -n "$guest_at" ] && grep -qE '^\[(PENDING|pve:pending)\]' "$guest_at"; }

guest_runs() {
  case $(tell_power 20 "$1" status) in *running*) ;; *) return 1 ;; esac
}

# $1 seconds, $2 VMID, $3 reboot, start or status, then options. By the API where another node has it.
tell_power() {
  power_limit=$1 power_id=$2 power_word=$3
  shift 3
  if is_here "$guest_at"; then
    run_pve "$power_limit" "$guest_kind" "$power_word" "$power_id" "$@" </dev/null
    return
  fi
  case $guest_kind in pct) power_path=lxc ;; *) power_path=qemu ;; esac
  power_path=/nodes/$guest_has/$power_path/$power_id/status
  case $power_word in
  status) timeout -k 2 "$power_limit" pvesh get "$power_path/current" --output-format json </dev/null ;;
  *) run_pve "$power_limit" pvesh create "$power_path/$power_word" "$@" </dev/null ;;
  esac
}
