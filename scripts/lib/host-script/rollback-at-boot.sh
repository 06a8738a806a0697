# What the two units of the boot guard run. boot-guard.sh explains them.

# The early unit. A lockstep step is left to the main unit, which has to hold its services.
verb_early() {
  waits_forever=yes
  list_generations
  for each in $generations; do
    read_generation_state "$each"
    case $state in armed | reverting) select_generation "$each" ;; *) continue ;; esac
    is_lockstep || restore_etc_files "$each"
  done
}

# $1 generation. It stays in the state "reverting" for the main unit.
restore_etc_files() {
  ensure_temp_dir
  lock_rollback
  lock
  if [ -e "$G/armed" ]; then change_state armed reverting || refuse state "generation $1 cannot be rolled back"; fi
  begin_rollback guard
  find_files_read_at_boot early
  undo_actions_before_files guard
  lock
  read_plan
  for line in $plan; do
    parse_file_line "$line" || continue
    case $f_store:$f_path in disk:/etc/*) restore_file guard || stuck_files="$stuck_files $f_path" ;; esac
  done
  unlock
  ! plan_has_unit_files || systemctl daemon-reload </dev/null >/dev/null 2>&1
  reboot_if_files_were_read "$1"
}

# The main unit. Services are not reloaded, because they have not started yet.
verb_guard() {
  waits_forever=yes
  schedule_ha_rearm_at_boot
  list_generations
  for each in $generations; do
    read_generation_state "$each"
    case $state in
    armed | prepared | reverting)
      select_generation "$each"
      roll_back "$each" guard
      ;;
    esac
  done
}

# $1 early or main. Sets files_read to the new files of the step that this boot has read before that unit.
find_files_read_at_boot() {
  files_read=
  read_plan
  for line in $plan; do
    if parse_file_line "$line" && [ "$f_store" = disk ] && is_read_before_guard "$1" && is_file_applied; then files_read="$files_read $f_path"; fi
  done
}
files_read=

# $1 early or main. systemd reads some files before it starts any unit. udev applies the kernel variables of each NIC that it finds.
is_read_before_guard() {
  case $1:$f_path in
  *:/etc/fstab | *:/etc/crypttab | *:/etc/hostname | *:/etc/systemd/system.conf*) ;;
  main:/etc/modules | main:*/modules-load.d/* | main:*/modprobe.d/* | main:*/udev/* | main:*/systemd/network/*.link | main:/etc/iptables/* | main:/etc/ufw/*) ;;
  main:/etc/sysctl.conf | main:*/sysctl.d/*)
    grep -sE '^[[:space:]-]*net[./]ipv[46][./](conf|neigh)[./]' "$f_live" | grep -qvE '(conf|neigh)[./](all|default)[./]'
    ;;
  *) false ;;
  esac
}

# $1 generation, with its files restored. A loaded module, a renamed NIC or a mount cannot be undone by reading the old file, so the host reboots and this call
# ends. The journal limits that to one reboot.
reboot_if_files_were_read() {
  [ -n "$files_read" ] && ! journal_has rebooting && append_journal rebooting || return 0
  log_to_journald "$1 is rolled back, but this boot has already read$files_read. Rebooting once."
  # "systemctl reboot" would ask logind, which is not running yet.
  systemctl --no-block --job-mode=replace-irreversibly start reboot.target >/dev/null 2>&1 </dev/null || return 0
  record rebooting
  record end
  exit 0
}

# $1 generation with user-defined commands, whose effects may have survived the reboot. Its timer runs them with the old files once the host has booted.
rerun_after_boot() {
  start_transient_timer "quorate-revert-$1-booted" 1 "$early_boot_options $restart_options --property=After=multi-user.target" "$G/host.sh" timer "$1" || append_journal 'no timer for the commands'
  record held
}

# $1 a lockstep generation that was rolled back at boot. The other hosts may not have rolled back yet, so its units start only when all their timers must have
# fired.
defer_unit_start() {
  IFS=' ' read -r _ _ later_seconds <"$G/deadline"
  hold_units guard
  start_rollback_timer "$1" "$later_seconds" -held guard || append_journal 'no timer for the units'
  record held
}

# /etc/pve is not mounted this early in the boot, so a separate unit waits for it.
schedule_ha_rearm_at_boot() {
  read_rearm_marker || return 0
  guard_tries=0
  until start_transient_timer "quorate-arm-$ha_step-boot" 5 "$early_boot_options $restart_options" "$S/host.sh" timer-ha "$ha_step"; do
    guard_tries=$((guard_tries + 1))
    [ "$guard_tries" -lt 5 ] || return 0
    sleep 1
  done
}
