# Written by quorate: edit the lab, not this file.
# HAProxy does not start without its certificates, but it must run before they can be ordered. So each file that is named
# as an argument gets a self-signed certificate, unless it exists. A command may follow after "--".
set -eu
umask 077
while [ $# -gt 0 ]; do
  [ "$1" != -- ] || { shift && exec "$@"; }
  file=${QUORATE_ROOT-}$1
  shift
  [ ! -s "$file" ] || continue
  mkdir -p "${file%/*}"
  temporary=$(mktemp "$file.XXXXXX")
  openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -days 3650 -subj '/CN=no certificate has been issued yet' \
    -keyout - -out - >"$temporary" 2>/dev/null
  mv -f "$temporary" "$file"
done
