# Remembers which essential files quorate created ($S/created), and which it left in effect when they left the lab ($S/left). Each folder has one marker per
# file, named after the path with "%" for "/". A marker contains the path and the hash of the content at that time. Without a marker, a file is never removed.

# Applies the plan's "origin" lines. It can be repeated after an interruption.
record_file_origins() {
  plan_has "origin$TAB*" || return 0
  old_markers=
  for_each_origin list_old_markers && with_lines "$old_markers" rm -f || return 1
  for origin_kind in created left; do
    new_markers=
    for_each_origin write_temp_marker && with_lines "$new_markers" commit_temp_files || return 1
  done
}

# $1 a function. Its arguments are "origin", then created, left or none, the marker's name, the path and the hash.
for_each_origin() {
  read_plan
  for line in $plan; do
    case $line in origin"$TAB"*) with_fields "$line" "$1" || return 1 ;; esac
  done
  unset IFS
}

list_old_markers() { old_markers=$old_markers$S/created/$3$NL$S/left/$3$NL; }

write_temp_marker() {
  [ "$2" = "$origin_kind" ] || return 0
  has_line "$S/$2/$3" "$NL$new_markers" || new_markers=$new_markers$S/$2/$3$NL
  { [ -d "$S/$2" ] || mkdir "$S/$2"; } && printf '%s\n' "$4$TAB$5" >"$S/$2/$3.tmp"
}
