#!/bin/sh
# Exits with 0 if dnsmasq has loaded its new records, with 1 if it has not, and with 2 if that cannot be told.
# $1 its address, $2 a file that has changed, $3 the file whose reading it logs, $4 "log" if no query can show the whole change.
# $5 "options" if the lab has options of its own. Then "+NAME. TYPE ADDRESS" for each new record, and "-NAME. TYPE ADDRESS" for each that has gone.
server=$1 changed=$2 logged=$3 evidence=$4 extras=$5
shift 5

# Whether this invocation has logged that it read the file after the change. The log may be disabled, rotated or translated.
check_log() {
  invocation=$(systemctl show --property=InvocationID --value dnsmasq.service) || return 2
  line=$(timeout 3 journalctl -qr -o short-unix "_SYSTEMD_INVOCATION_ID=$invocation" | grep -m 1 -F ": read $logged") || return 2
  changed_at=$(stat -c %.6Z "${QUORATE_ROOT-}$changed") || return 2
  awk -v read_at="${line%% *}" -v changed_at="$changed_at" 'BEGIN { exit read_at + 0 < changed_at + 0 }'
}

answers=
if [ $# -gt 0 ]; then
  # shellcheck disable=SC2046
  answers=$(dig +noall +answer +time=2 +tries=1 "@$server" $(printf '%s\n' "$@" | sed 's/^.//; s/ [^ ]*$//')) || exit 2
fi
wrong=$(printf '%s\n' "$answers" "$@" | awk '
  /^[+-]/ { if (((tolower(substr($1, 2)) " " $3) in served) != /^\+/) print; next }
  { served[tolower($1) " " $5] }' | LC_ALL=C sort)
[ -n "$wrong" ] || [ "$evidence" = log ] || exit 0

check_log
result=$?
case $result:$extras:$wrong in
  # An option may hide a record that has been loaded.
  0:*:+* | 2:options:+*) exit 2 ;;
  *:+*) echo "no answer with $(printf '%s\n' "$wrong" | sed -n '1s/^.//p')" >&2 && exit 1 ;;
  1:*) echo "$logged has not been read since the change" >&2 && exit 1 ;;
  # A DHCP lease or an option may still provide a record that has gone from the file.
  *) exit "$result" ;;
esac
