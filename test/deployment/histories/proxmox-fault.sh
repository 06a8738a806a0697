#!/bin/sh
# Takes the place of pct, qm, pvesh and vzdump on simulated hosts, and disturbs one call of all nodes together.
#
# Files in .lab/fault:
#   plan     "any|changing NTH HOW", where HOW is fails, keeps-failing, fails-afterwards or slow
#   calls    a line for each call that was counted
#   hit      the disturbed call: its parent's PID, its program and its subcommand
#   release  ends a slow call
fault=${0%/*/*}/fault
{ read -r among nth how <"$fault/plan"; } 2>/dev/null || exec /bin/sh "$0.real" "$@"
call="${0##*/} ${1-}"

fail() {
  echo "$call: got timeout" >&2
  exit 255
}

if [ -e "$fault/hit" ]; then
  read -r _ hit <"$fault/hit"
  [ "$how $hit" != "keeps-failing $call" ] || fail
  exec /bin/sh "$0.real" "$@"
fi
case $among:${1-} in changing:get | changing:status | changing:exec | changing:agent | changing:guest) exec /bin/sh "$0.real" "$@" ;; esac
echo "$call" >>"$fault/calls"
# Only one of several concurrent calls can create the file.
if [ "$(wc -l <"$fault/calls")" -lt "$nth" ] || ! (set -C && echo "$PPID $call" >"$fault/hit") 2>/dev/null; then exec /bin/sh "$0.real" "$@"; fi
case $how in
slow)
  until [ -e "$fault/release" ] || [ ! -e "$fault/plan" ]; do /bin/sleep 0.1; done
  exec /bin/sh "$0.real" "$@"
  ;;
fails-afterwards) /bin/sh "$0.real" "$@" >/dev/null 2>&1 ;;
esac
fail
