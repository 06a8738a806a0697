# Reboots a guest to apply its pending changes. The action in the plan is "pct reboot VMID" or "qm reboot VMID". It runs on whichever node has the guest, and
# only if changes are pending or the guest needs a new DHCP lease.
# Based on pve-container 6.1.10 (LXC.pm vm_reboot, which kills a container that does not stop in time) and qemu-server 9.2.6
# (QemuServer.pm vm_reboot, which gives up instead; qmeventd starts the VM some seconds later).

# $1 … an action of the plan.
is_guest_reboot() { case "$*" in 'pct reboot '* | 'qm reboot '*) ;; *) return 1 ;; esac }

# $1 timeout in seconds, $2 VMID, $3 the seconds to shut down, $4 yes if it needs a new lease.
# Does nothing if the guest is stopped, gone, or has been restarted meanwhile. Sets is_guest_off if it is stopped.
restart_guest() {
  read_uptime
  restart_until=$((up_seconds + $1))
  find_guest_by_vmid "$2"
  [ -n "$guest_at" ] || return 0
  read_power_state "$2"
  [ "$power_state" != stopped ] || is_guest_off=yes
  { [ "$is_guest_off" = no ] && { [ "$4" = yes ] || has_pending_changes || journal_has "nics $2"; }; } || return 0
  wake_guest "$2" || return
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
  read_power_state "$1"
  if [ "$power_state" = stopped ] || [ "$power_state" = unknown ]; then
    # pvesh exits 0 if the start fails.
    run_power_command 100 "$1" start && is_guest_running "$1"
  elif has_pending_changes || journal_has "nics $1"; then
    wake_guest "$1" || return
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
  read_power_state "$1"
  [ "$power_state" = running ]
}

# $1 VMID. Sets power_state to stopped, running, unknown, or the run state of a VM that QEMU has halted, such as paused. See proxmox/guest-power.ts. The API's
# reply has the same words elsewhere, for example in the guest's name and its HA state.
read_power_state() {
  power_state=$(run_power_command 20 "$1" status)
  case $power_state in
  *'"qmpstatus":"'*) power_state=${power_state#*'"qmpstatus":"'} ;;
  *'"status":"'*) power_state=${power_state#*'"status":"'} ;;
  *'status: '*) power_state=${power_state##*'status: '} ;;
  *) power_state=unknown ;;
  esac
  power_state=${power_state%%[!a-z-]*}
}

# $1 VMID. Call read_power_state first. Proxmox VE refuses to reboot a paused or sleeping VM, and an operating system ignores the power button while it wakes up.
wake_guest() {
  case $power_state in
  running | unknown) ;;
  paused | suspended | prelaunch) run_pve 60 pvesh create "/nodes/$guest_owner/qemu/$1/status/resume" </dev/null && sleep 5 ;;
  *)
    echo "QEMU has halted VM $1 ($power_state), so it cannot reboot; fix the cause and resume it, or stop it" >&2
    return 1
    ;;
  esac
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
