# Remembers whether the units of custom items were enabled before those items. $S/units has one marker per unit, with a word that UnitOrigin in
# bundle/item-units.ts explains. Without a marker, quorate never stops a unit of its own accord.

# Applies the plan's "track" and "untrack" lines. It can be repeated after an interruption.
record_unit_origins() {
  read_plan
  for origin_line in $plan; do
    origin_unit=${origin_line#*"$TAB"}
    case $origin_line in
    track"$TAB"*) track_unit ;;
    untrack"$TAB"*) untrack_unit ;;
    esac || return 1
  done
  unset IFS
}

track_unit() {
  read_unit_origin
  if was_unit_disabled; then
    write_unit_origin disabled
  elif [ "$unit_origin" != disabled ]; then
    write_unit_origin enabled
  fi
}

# A generation that is only recorded has not saved the states of its units, and has not changed them.
was_unit_disabled() {
  if [ -f "$G/units" ]; then
    grep -qxF -e "$origin_unit active disabled" -e "$origin_unit inactive disabled" "$G/units"
  else
    [ "$(print_enablement)" = disabled ]
  fi
}

print_enablement() { systemctl is-enabled "$origin_unit" 2>/dev/null </dev/null 9>&-; }

untrack_unit() {
  read_unit_origin
  case $unit_origin:$(print_enablement) in
  disabled:disabled | stopped:disabled) write_unit_origin stopped ;;
  *) rm -f "$S/units/$origin_unit" ;;
  esac
}

read_unit_origin() {
  unit_origin=
  [ ! -f "$S/units/$origin_unit" ] || IFS= read -r unit_origin <"$S/units/$origin_unit" || :
}

write_unit_origin() {
  [ "$unit_origin" = "$1" ] || { mkdir -p "$S/units" && write_line_atomically "$S/units/$origin_unit" "$1"; }
}
