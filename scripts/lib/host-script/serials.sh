# Serial numbers in files, such as config_version in corosync.conf. They must never decrease, not even in a rollback.

# $1 line, $2 the prefix before the number. Indentation and spacing are ignored, because the file may have been written by hand. Sets serial_before,
# serial_digits and serial_after.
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

# $1 file, $2 prefix. Sets serial_found, which is 0 if there is no number.
read_serial() {
  serial_found=0
  if [ -f "$1" ]; then
    while IFS= read -r serial_line || [ -n "$serial_line" ]; do
      ! split_serial "$serial_line" "$2" || serial_found=$serial_digits
    done <"$1"
  fi
}

# $1 file, $2 prefix, $3 the new number. Prints the whole file, including a last line without a newline.
print_with_serial() {
  serial_end=$NL
  while IFS= read -r serial_line || { serial_end='' && [ -n "$serial_line" ]; }; do
    ! split_serial "$serial_line" "$2" || serial_line=$serial_before$3$serial_after
    printf '%s%s' "$serial_line" "$serial_end"
  done <"$1"
}
