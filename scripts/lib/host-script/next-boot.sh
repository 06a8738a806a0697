# Tracks the files and units whose change takes effect only at the next boot.
#
# /run/quorate-next-boot has a line "SUBJECT STATE" for each, with the state before its first change since the boot. The change is pending while the current
# state differs, so a rollback, a revert and a repair by hand need no bookkeeping. A boot empties /run.

next_boot_file=$R/run/quorate-next-boot

# Before a step changes anything. Saves the subjects of the plan's "boot" lines.
save_booted_states() {
  read_plan
  for line in $plan; do
    case $line in boot"$TAB"*) save_booted_state "${line#*"$TAB"}" || return 1 ;; esac
  done
  unset IFS
}

# $1 path or unit.
save_booted_state() {
  [ ! -f "$next_boot_file" ] || while IFS=$TAB read -r boot_subject _; do
    [ "$boot_subject" != "$1" ] || return 0
  done <"$next_boot_file"
  read_subject_state "$1"
  record "$1" "$subject_state" >>"$next_boot_file"
}

# $1 path or unit. Sets subject_state to the file's hash, or to whether the unit starts at boot.
read_subject_state() {
  case $1 in
  /*)
    hash_file "$R$1"
    subject_state=$content
    ;;
  *)
    subject_state=$(systemctl is-enabled "$1" 2>/dev/null </dev/null)
    case $subject_state in enabled | masked) ;; *) subject_state=disabled ;; esac
    ;;
  esac
}

# Starts no process unless a step has changed such a subject since the boot.
show_next_boot_changes() {
  [ ! -f "$next_boot_file" ] || while IFS=$TAB read -r boot_subject booted_state; do
    [ -n "$booted_state" ] || continue
    read_subject_state "$boot_subject"
    [ "$subject_state" = "$booted_state" ] || record next-boot "$boot_subject"
  done <"$next_boot_file"
}
