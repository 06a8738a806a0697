#!/bin/sh
# Exits with 0 if Prometheus or Alertmanager has loaded its new files, with 1 if it has not, and with 2 if that cannot be told.
# $1 its address, $2 its port. Then the files, "+TARGET" for each new scrape target, and "-TARGET" for each that has gone.
address=$1 port=$2
shift 2

# Every Debian system has bash, but not curl or wget. Under sshd, bash would read root's .bashrc.
get() {
  # shellcheck disable=SC2016
  timeout 2 bash --norc -c 'exec 3<>"/dev/tcp/$1/$2" && printf "GET %s HTTP/1.0\r\n\r\n" "$3" >&3 && cat <&3' bash "$address" "$port" "$1"
}

metrics=$(get /metrics) || exit 2
loaded_at=$(printf '%s\n' "$metrics" | awk '/^(prometheus|alertmanager)_config_last_reload_success_timestamp_seconds / { printf "%.0f", int($2) }')
[ -n "$loaded_at" ] || exit 2
for file; do
  case $file in /*) shift ;; *) break ;; esac
  changed_at=$(stat -c %Z "${QUORATE_ROOT-}$file") || exit 2
  [ "$loaded_at" -ge "$changed_at" ] || { echo "$file has not been loaded since the change" >&2 && exit 1; }
done
[ $# -gt 0 ] || exit 0

# The configuration is YAML inside a JSON string.
config=$(get /api/v1/status/config) || exit 2
case $config in *'"status":"success"'*'}}'*) ;; *) exit 2 ;; esac
{
  printf '%s\n' "$config" | sed 's/\\n/\n/g' | tr -d "\\\\\"'" | sed -n 's/^ *- /=/p'
  printf '%s\n' "$@"
} | awk '
  /^=/ { listed[substr($0, 2)]; next }
  (substr($0, 2) in listed) != /^\+/ { print substr($0, 2) " is " (/^\+/ ? "not" : "still") " a target"; exit 1 }' >&2
