#!/bin/sh
# Runs the same queries on a host repeatedly and prints each result with the uptime. Standard input has one query per line, with arguments separated by 0x1f. Each result
# starts with 0x1e, the time, the query's number and the exit code, followed by the output.
set -fu
LC_ALL=C
export LC_ALL
US=$(printf '\037')
RS=$(printf '\036')
questions=$(cat)
while :; do
  number=0
  while IFS= read -r line; do
    IFS=$US
    # shellcheck disable=SC2086
    set -- $line
    unset IFS
    IFS=' ' read -r up _ </proc/uptime
    said=$(timeout 2 "$@" 2>/dev/null </dev/null)
    printf '%s%s %s %s\n%s\n' "$RS" "$up" "$number" "$?" "$said"
    number=$((number + 1))
  done <<QUESTIONS
$questions
QUESTIONS
  sleep 0.5
done
