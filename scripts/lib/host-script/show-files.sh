# Reports the content of files, so that drift can be shown as a diff.

# Input: path PATH | access PATH. Reports each file's live content, and the last deployed content if that is still saved. Content over 64 KiB is skipped as too
# long to read. "access" is for files with secrets, and reports only mode and owner.
verb_show() {
  ensure_temp_dir
  shown=
  IFS=$NL
  for line in $input; do
    path=$R${line#*"$TAB"}
    [ -L "$path" ] || [ ! -f "$path" ] || shown=${shown}live$TAB$line$TAB$path$NL
  done
  unset IFS
  find_deployed_content
  shown_files='' IFS=$NL
  for line in $shown; do shown_files=$shown_files${line##*"$TAB"}$NL; done
  # shellcheck disable=SC2086
  set -- $shown_files
  [ $# -gt 0 ] || return 0
  shown_facts=$(stat -c "$ACCESS_FORMAT %s" -- "$@" 2>"$T/err") || refuse state "cannot read the current files: $(print_excerpt "$T/err")"
  for line in $shown; do
    IFS=' ' read -r shown_mode shown_owner shown_size
    [ "$shown_size" -gt 65536 ] || with_fields "$line" show_file_content
  done <<FACTS
$shown_facts
FACTS
  unset IFS
}

# $1 live or written, $2 path or access, $3 path, $4 the file to read. For "written", mode and owner are those of the saved copy, and mean nothing.
show_file_content() {
  format_access "$shown_mode" "$shown_owner"
  shown_text=
  [ "$2" != path ] || shown_text=$(base64 -w0 <"$4")
  record "$1" "$3" "${access% *}" "${access#* }" "${shown_text:--}"
}

# Adds the saved copies of the last deployed content to `shown`. They are in a generation, or in the archive if the file was adopted unchanged. Each list is
# read once, however many files are requested.
find_deployed_content() {
  find_state_file files
  set -- part=asked -
  [ ! -f "$state_file" ] || set -- "$@" part=known "$state_file"
  list_generations
  for each in $generations; do
    [ ! -f "$S/generations/$each/plan" ] || set -- "$@" part=plan "at=$S/generations/$each/new" "$S/generations/$each/plan"
  done
  [ ! -f "$S/adopted/list" ] || set -- "$@" part=adopted "at=$S/adopted" "$S/adopted/list"
  # shellcheck disable=SC2016 # awk's own variables
  written=$(printf '%s\n' "$input" | awk -F "$TAB" -v "sums=$T/written" '
    function found(path, file) { print sum[path] "  " file >sums; print "written\tpath\t" path "\t" file }
    part == "asked" && $1 == "path" { asked[$2] }
    part == "known" && $1 in asked && $6 !~ /^link:/ { sum[$1] = $6 }
    part == "plan" && $1 == "file" && $3 == "put" && $4 in sum && $8 == sum[$4] { found($4, at "/" $2) }
    part == "adopted" && $2 in sum { found($2, at "/" $1) }
  ' "$@")
  [ -n "$written" ] || return 0
  mismatches=$(sha256sum --check --quiet "$T/written" 2>/dev/null) || [ -n "$mismatches" ] || return 0
  IFS=$NL
  for line in $written; do
    case $NL$mismatches in *"$NL${line##*"$TAB"}: FAILED"*) ;; *) shown=$shown$line$NL ;; esac
  done
}
