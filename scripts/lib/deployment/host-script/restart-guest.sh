# Reboots a guest to apply its pending changes. The action in the plan is "pct reboot VMID" or "qm reboot VMID". It runs on whichever node has the guest, and
# only if changes are pending. Based on pve-container 6.1.10 (LXC.pm vm_reboot, which kills a container that does not stop in time) and qemu-server 9.2.6
# (QemuServer.pm vm_reboot, which gives up instead; qmeventd starts the VM some seconds later).

# $1 … an action of the plan.
is_guest_reboot() { case "$*" in 'pct reboot '* | 'qm reboot '*) ;; *) return 1 ;; esac }

# $1 timeout in seconds, $2 VMID, $3 the seconds to shut down. Does nothing if the guest is stopped, gone, or has been restarted meanwhile. Sets is_guest_off if it is stopped.
restart_guest() {
  read_uptime
  restart_until=$((up_seconds + $1))
  find_guest_by_vmid "$2"
  [ -n "$guest_at" ] || return 0
  case $(run_power_command 20 "$2" status) in *stopped*) is_guest_off=yes ;; esac
  { [ "$is_guest_off" = no ] && { has_pending_changes || journal_has "nics $2"; }; } || return 0
  # $1 is what remains on the rollback timer, which already includes the factor.
  append_journal "restarting $2" && run_power_command $(($1 > timeout_factor ? $1 / timeout_factor : 1)) "$2" reboot --timeout $(($3 * timeout_factor)) && wait_for_restart "$2"
}

# $1 VMID. Waits until restart_until, because "qm reboot" returns before the VM is started again.
wait_for_restart() {
  while has_pending_changes || ! is_guest_running "$1"; do
    read_uptime
    [ "$up_seconds" -lt "$restart_until" ] || {
      echo "guest $1 was rebooted, but is not running with its new settings; if it is only too slow, raise timeoutFactor in lab.yaml" >&2
      return 1
    }
    sleep 1
  done
}

# $1 VMID, $2 the seconds to shut down, in a rollback. The old settings are already restored, but need a reboot to apply. If the step's reboot left the guest down, it is started.
undo_guest_restart() {
  journal_has "restarting $1" || return 0
  find_guest_by_vmid "$1"
  [ -n "$guest_at" ] || return 0
  if ! is_guest_running "$1"; then
    # pvesh exits 0 if the start fails.
    run_power_command 100 "$1" start && is_guest_running "$1"
  elif has_pending_changes || journal_has "nics $1"; then
    read_uptime
    restart_until=$((up_seconds + ($2 + 40) * timeout_factor))
    run_power_command $(($2 + 40)) "$1" reboot --timeout $(($2 * timeout_factor)) && wait_for_restart "$1"
  fi
}

# Call find_guest_by_vmid first. A VM's new address is never in [PENDING], but its old one is in [special:cloudinit].
has_pending_changes() {
  [ -n "$guest_at" ] && awk '/^\[/ { section = $0 }
    section ~ /^\[(PENDING|pve:pending)\]/ || (section == "[special:cloudinit]" && /^(added: (.*,)?)?(ipconfig[0-9]|nameserver|searchdomain)/) { waits = 1 }
    END { exit !waits }' "$guest_at"
}

is_guest_running() {
  case $(run_power_command 20 "$1" status) in *running*) ;; *) return 1 ;; esac
}

# $1 timeout in seconds, $2 VMID, $3 reboot, start or status, then options. Uses the API if the guest is on another node.
run_power_command() {
  power_limit=$1 power_id=$2 power_word=$3
  shift 3
  if is_local_guest "$guest_at"; then
    run_pve "$power_limit" "$guest_kind" "$power_word" "$power_id" "$@" </dev/null
    return
  fi
  case $guest_kind in pct) power_path=lxc ;; *) power_path=qemu ;; esac
  power_path=/nodes/$guest_owner/$power_path/$power_id/status
  case $power_word in
  status) timeout -k 2 $((power_limit * timeout_factor)) pvesh get "$power_path/current" --output-format json </dev/null ;;
  *) run_pve "$power_limit" pvesh create "$power_path/$power_word" "$@" </dev/null ;;
  esac
}
