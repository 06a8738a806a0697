# Whether the units of a step are active and enabled: saved before activation, and compared after a rollback.

# Records which of the step's units are active and enabled, unless that is already recorded.
save_unit_states() {
  [ ! -e "$G/units" ] || return 0
  remembered=$NL
  read_plan
  for line in $plan; do
    IFS=$TAB
    # shellcheck disable=SC2086
    set -- $line
    unset IFS
    case $1:${2-}:$# in act:systemctl:4 | first:systemctl:4) ;; track:*) set -- - - - "$2" ;; *) continue ;; esac
    ! has_line "$4" "$remembered" || continue
    remembered=$remembered$4$NL
    if unit_is active "$4"; then unit_active=active; else unit_active=inactive; fi
    if unit_is enabled "$4"; then unit_enabled=enabled; else unit_enabled=disabled; fi
    printf '%s %s %s\n' "$4" "$unit_active" "$unit_enabled" || return 1
  done >"$G/units.tmp" && commit_temp_files "$G/units"
}

# $1 active, failed or enabled, $2 unit.
unit_is() { systemctl "is-$1" "$2" >/dev/null 2>&1 </dev/null; }

# systemd lists a failed unit even after its file is gone. reset-failed fails for a unit that is not listed.
forget_removed_units() {
  plan_has_unit_files || return 0
  read_plan
  for line in $plan; do
    parse_file_line "$line" || continue
    [ "${f_path%/*}" != /etc/systemd/system ] || [ -e "$f_live" ] || systemctl reset-failed "${f_path##*/}" >/dev/null 2>&1 </dev/null
  done
  unset IFS
}

# $1 a confirmed generation that the staged one rolls back. Prints the actions that are missing to leave its units as it found them. `undone_units` lists the units that
# an older generation has decided on.
print_unit_undo() {
  undone=$S/generations/$1
  [ -f "$undone/units" ] || return 0
  while IFS=' ' read -r undone_unit undone_active undone_enabled; do
    ! has_line "$undone_unit" "$undone_units" || continue
    undone_units=$undone_units$undone_unit$NL
    case $undone_enabled in
    enabled) will_run enable || ! { has_run disable || will_run disable; } || print_unit_action enable ;;
    *) will_run enable disable || ! has_run enable || print_unit_action disable ;;
    esac || return 1
    case $undone_active in
    active) will_run start restart || ! { has_run stop || { will_run stop && unit_is active "$undone_unit"; }; } || print_unit_action start ;;
    *) will_run start restart reload stop || ! has_run start restart || ! unit_is active "$undone_unit" || print_unit_action stop ;;
    esac || return 1
  done <"$undone/units"
}
undone_units=$NL

# $1 … systemctl commands: whether the staged generation runs one of them on undone_unit.
will_run() {
  for unit_command; do
    ! has_line "act${TAB}systemctl$TAB$unit_command$TAB$undone_unit" "$NL$input$NL" || return 0
  done
  return 1
}

# The same for the generation that is rolled back.
has_run() {
  for unit_command; do
    ! grep -qsxF "act${TAB}systemctl$TAB$unit_command$TAB$undone_unit" "$undone/plan" || return 0
  done
  return 1
}

print_unit_action() { record act systemctl "$1" "$undone_unit"; }
