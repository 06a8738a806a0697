# Remembers which essential files quorate created ($S/created), and which it left in effect when they left the lab ($S/left). Each folder has one marker per
# file, named after the path with "%" for "/". A marker contains the path and the hash of the content at that time. Without a marker, a file is never removed.

# Applies the plan's "origin" lines. It can be repeated after an interruption.
record_file_origins() {
  read_plan
  for line in $plan; do
    case $line in origin"$TAB"*) with_fields "$line" record_file_origin || return 1 ;; esac
  done
  unset IFS
}

# $1 "origin", $2 created, left or none, $3 the marker's name, $4 path, $5 hash.
record_file_origin() {
  rm -f "$S/created/$3" "$S/left/$3" || return 1
  [ "$2" = none ] || { mkdir -p "$S/$2" && write_line_atomically "$S/$2/$3" "$4$TAB$5"; }
}
