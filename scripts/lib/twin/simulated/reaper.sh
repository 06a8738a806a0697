#!/bin/sh
# Ends what an embedded lab started when the process that held the lab is gone, however it went.
# Standard input: "+ GROUP" and "- GROUP", a process group each; its end is the end of that process.
# A variable for each: to cut one out of a list of hundreds takes the shell long.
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
