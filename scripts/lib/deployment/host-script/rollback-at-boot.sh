# What the two units of the boot guard run. boot-guard.sh explains them.

# The early unit. A lockstep step is left to the main unit, which has to hold its services.
verb_early() {
  patient=yes
  list_generations
  for each in $generations; do
    state_of "$each"
    case $state in armed | reverting) choose "$each" ;; *) continue ;; esac
    is_lockstep || restore_etc "$each"
  done
}

# $1 generation. It stays in the state "reverting" for the main unit.
restore_etc() {
  scratch
  lock_revert
  lock
  if [ -e "$G/armed" ]; then turn armed reverting || refuse state "generation $1 cannot be taken back"; fi
  begin_rollback guard
  find_files_read early
  acts_before guard
  lock
  read_plan
  for line in $plan; do
    file_line "$line" || continue
    case $f_store:$f_path in disk:/etc/*) restore_file guard || stuck="$stuck $f_path" ;; esac
  done
  unlock
  ! units_changed || systemctl daemon-reload </dev/null >/dev/null 2>&1
  reboot_if_read "$1"
}

# The main unit. Services are not reloaded, because they have not started yet.
verb_guard() {
  patient=yes
  ha_guard
  list_generations
  for each in $generations; do
    state_of "$each"
    case $state in
    armed | prepared | reverting)
      choose "$each"
      revert "$each" guard
      ;;
    esac
  done
}

# $1 early or main. Sets files_read to the new files of the step that this boot has read before that unit.
find_files_read() {
  files_read=
  read_plan
  for line in $plan; do
    if file_line "$line" && [ "$f_store" = disk ] && is_read_before "$1" && is_brought; then files_read="$files_read $f_path"; fi
  done
}
files_read=

# $1 early or main. systemd reads some files before it starts any unit. udev applies the kernel variables of each NIC that it finds.
is_read_before() {
  case $1:$f_path in
  *:/etc/fstab | *:/etc/crypttab | *:/etc/hostname | *:/etc/systemd/system.conf*) ;;
  main:/etc/modules | main:*/modules-load.d/* | main:*/modprobe.d/* | main:*/udev/* | main:*/systemd/network/*.link | main:/etc/iptables/* | main:/etc/ufw/*) ;;
  main:/etc/sysctl.conf | main:*/sysctl.d/*)
    grep -sE '^[[:space:]-]*net[./]ipv[46][./](conf|neigh)[./]' "$f_live" | grep -qvE '(conf|neigh)[./](all|default)[./]'
    ;;
  *) false ;;
  esac
}

# $1 generation, with its files restored. A loaded module, a renamed NIC or a mount cannot be undone by reading the old file, so the host reboots. The journal limits that
# to one reboot. Ends the run in that case.
reboot_if_read() {
  [ -n "$files_read" ] && ! noted rebooting && note rebooting || return 0
  tell_journal "$1 is rolled back, but this boot has already read$files_read. Rebooting once."
  # "systemctl reboot" would ask logind, which is not running yet.
  systemctl --no-block --job-mode=replace-irreversibly start reboot.target >/dev/null 2>&1 </dev/null || return 0
  record rebooting
  record end
  exit 0
}

# $1 generation with commands of the user's own, whose results may have outlasted the reboot. Its timer runs them with the old files once the host has booted.
rerun_after_boot() {
  transient "quorate-revert-$1-booted" 1 "$early_words $keep_trying --property=After=multi-user.target" "$G/host.sh" timer "$1" || note 'no timer for the commands'
  record held
}

# $1 generation, taken back at boot. The others may not be back yet: its units start when all of their timers must have fired.
start_later() {
  IFS=' ' read -r _ _ later_seconds <"$G/deadline"
  hold guard
  start_timer "$1" "$later_seconds" -held guard || note 'no timer for the units'
  record held
}

# At boot: /etc/pve is not there yet, and a process of its own waits for it.
ha_guard() {
  read_ha_note || return 0
  guard_tries=0
  until transient "quorate-arm-$ha_step-boot" 5 "$early_words $keep_trying" "$S/host.sh" timer-ha "$ha_step"; do
    guard_tries=$((guard_tries + 1))
    [ "$guard_tries" -lt 5 ] || return 0
    sleep 1
  done
}
