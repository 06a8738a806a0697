# $1 line, $2 what stands before the number. How a line is indented and spaced says nothing: whoever wrote it first had ways of his own.
# Sets serial_before, serial_digits and serial_after.
split_serial() {
  serial_word=${2#"${2%%[![:space:]]*}"}
  serial_word=${serial_word%"${serial_word##*[![:space:]]}"}
  serial_rest=${1#"${1%%[![:space:]]*}"}
  case $serial_rest in "$serial_word"*) serial_rest=${serial_rest#"$serial_word"} ;; *) return 1 ;; esac
  case $serial_word$serial_rest in *[A-Za-z0-9_]"$serial_rest") case $serial_rest in [[:space:]]*) ;; *) return 1 ;; esac ;; esac
  serial_rest=${serial_rest#"${serial_rest%%[![:space:]]*}"}
  serial_digits=${serial_rest%%[!0-9]*}
  [ -n "$serial_digits" ] || return 1
  serial_after=${serial_rest#"$serial_digits"}
  serial_before=${1%"$serial_rest"}
}

# $1 file, $2 what stands before the number on its line: sets serial_found, 0 where there is none.
read_serial() {
  serial_found=0
  if [ -f "$1" ]; then
    while IFS= read -r serial_line || [ -n "$serial_line" ]; do
      ! split_serial "$serial_line" "$2" || serial_found=$serial_digits
    done <"$1"
  fi
}

# $1 file, $2 prefix, $3 the number to put there instead; prints the whole text, the last line too where it has no end.
print_with_serial() {
  serial_end=$NL
  while IFS= read -r serial_line || { serial_end='' && [ -n "$serial_line" ]; }; do
    ! split_serial "$serial_line" "$2" || serial_line=$serial_before$3$serial_after
    printf '%s%s' "$serial_line" "$serial_end"
  done <"$1"
}
