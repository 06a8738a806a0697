# Written by quorate: edit the lab, not this file.
# HAProxy does not start without its certificates, but it must run before they can be ordered. So each argument, FILE or
# FILE=NAME,NAME, gets a placeholder unless the file exists. A command may follow after "--".
set -eu
umask 077

# $1 names. Prints a certificate that this host already serves for one of them, so that a switch to ACME breaks no client.
print_earlier_certificate() {
  # A configuration check does not see the files that its step removes, but process 1 does.
  root=${QUORATE_ROOT:-/proc/1/root}
  for earlier in "$root"/etc/haproxy/*.pem "$root"/etc/haproxy/certs/*.pem "$root"/var/lib/quorate/acme/*/server.pem; do
    grep -qs 'PRIVATE KEY' "$earlier" || continue
    openssl x509 -in "$earlier" -noout -checkend 0 >/dev/null 2>&1 || continue
    for name in $(echo "$1" | tr ',*' ' x'); do
      openssl x509 -in "$earlier" -noout -checkhost "$name" | grep -q 'does match' || continue
      cat "$earlier"
      return
    done
  done
  return 1
}

print_self_signed_certificate() {
  openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -days 3650 -subj '/CN=no certificate has been issued yet' \
    -keyout - -out - 2>/dev/null
}

while [ $# -gt 0 ]; do
  [ "$1" != -- ] || { shift && exec "$@"; }
  file=${QUORATE_ROOT-}${1%%=*} names=${1#"${1%%=*}"}
  shift
  [ ! -s "$file" ] || continue
  mkdir -p "${file%/*}"
  temporary=$(mktemp "$file.XXXXXX")
  print_earlier_certificate "${names#=}" >"$temporary" || print_self_signed_certificate >"$temporary"
  mv -f "$temporary" "$file"
done
