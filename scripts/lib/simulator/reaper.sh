#!/bin/sh
# Kills the processes of a simulated lab once the process that owns the lab has exited for any reason.
# Standard input has "+ GROUP" and "- GROUP" lines, one process group each. End of input means that the owner has exited.
# Each group has its own variable, because removing an entry from a list of hundreds is slow in the shell.
while read -r sign group; do
  case $group in '' | *[!0-9]*) continue ;; esac
  case $sign in
    +) eval "reaper_live_$group=" ;;
    -) unset "reaper_live_$group" ;;
  esac
done
for group in $(set | sed -n 's/^reaper_live_\([0-9]*\)=.*/\1/p'); do
  kill -s KILL -- "-$group" 2>/dev/null
done
exit 0
