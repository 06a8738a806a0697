# Makes units start at boot. Nothing here stops, reloads or restarts a unit.

# Input: enable UNIT | add-wants UNIT | start UNIT (if it is not running) | check UNIT (only reports whether it is running).
verb_enable() {
  check_fence
  ensure_temp_dir
  while IFS=$TAB read -r enable_command enable_unit; do
    case $enable_command in
    enable) run_unit_repair enable "$enable_unit" ;;
    add-wants) run_unit_repair add-wants multi-user.target "$enable_unit" ;;
    start) may_be_running "$enable_unit" || run_unit_repair start "$enable_unit" ;;
    check) may_be_running "$enable_unit" || record inactive "$enable_unit" ;;
    esac
  done
  # The new links must survive a power cut.
  sync -f "$R/etc/systemd/system"
}

# $1 … the arguments of systemctl.
run_unit_repair() {
  if timeout -k 2 $((30 * timeout_factor)) systemctl "$@" >/dev/null 2>"$T/err" </dev/null; then
    record repaired "systemctl $*"
  else
    record unrepaired "systemctl $*" "$(printf 'exited with %s: %s' "$?" "$(print_excerpt "$T/err")" | base64 -w0)"
  fi
}
