#!/bin/sh
# The retention of the vzdump test double, based on pve-manager 9.2.11 and pve-storage 9.1.7. Sourced by vzdump; do not execute it.
# Variables are shared with the calling program.
# shellcheck disable=SC2154,SC2034

# Prints the retention in a storage's section or in vzdump.conf. "maxfiles" is the spelling of Proxmox VE 8.
find_retention() {
  awk '$1 ~ /^prune-backups:?$/ { found = $2 } $1 ~ /^maxfiles:?$/ && found == "" { found = "keep-last=" $2 } END { print found }' "$@"
}

# The option wins, then the storage, then the node. Sets `limit` to the sum of the counts, which is 0 if all backups are kept.
choose_retention() {
  [ -n "$retention" ] || retention=$(printf '%s\n' "$section" | find_retention)
  [ -n "$retention" ] || [ ! -f "$QUORATE_ROOT/etc/vzdump.conf" ] || retention=$(find_retention "$QUORATE_ROOT/etc/vzdump.conf")
  case ,$retention, in
  ,, | *,keep-all=1,*) limit=0 ;;
  *) limit=$(($(printf '%s' "$retention" | sed 's/keep-[a-z]*=//g; s/,/+/g'))) ;;
  esac
}

# Prints the time and the path of each backup of the guest that this node sees, newest first.
list_backups() {
  for each in "${LAB:-${QUORATE_ROOT%/*}}"/*/run/backups/"$storage.vzdump-$type-$vmid-"????_??_??-??_??_??.*; do
    case $each:$section in "$QUORATE_ROOT"/* | *'shared 1'* | *:nfs:* | *:cifs:* | *:pbs:* | *:cephfs:*) ;; *) continue ;; esac
    stamp=${each##*/"$storage.vzdump-$type-$vmid-"}
    [ ! -f "$each" ] || echo "${stamp%%.*} $each"
  done | sort -r
}

list_prunable() {
  list_backups | while read -r stamp each; do
    [ -e "${each%/*/*}/protected/${each##*/}" ] || echo "$stamp $each"
  done
}

# Each rule keeps the newest backup of its newest periods, and skips the periods that an earlier rule has covered.
prune() {
  list_prunable | while read -r stamp each; do
    echo "$stamp $(date -d "$(echo "${stamp%-*}" | tr _ -)" +%G%V) $each"
  done | awk -v "retention=$retention" '
    function period(i, size) { return size ? substr(stamp[i], 1, size) : week[i] }
    function apply(rule, size, left, i, id, covered, seen) {
      if (!match(retention, "keep-" rule "=[0-9]+")) return
      left = substr(retention, RSTART + length(rule) + 6) + 0
      for (i = 1; i <= NR; i++) if (mark[i] == "keep") covered[period(i, size)]
      for (i = 1; i <= NR; i++) {
        id = period(i, size)
        if (mark[i] != "" || id in covered) continue
        if (id in seen) mark[i] = "remove"
        else if (left-- > 0) { mark[i] = "keep"; seen[id] }
        else return
      }
    }
    { stamp[NR] = $1; week[NR] = $2; path[NR] = substr($0, length($1 $2) + 3) }
    END {
      apply("last", 19); apply("hourly", 13); apply("daily", 10); apply("weekly", 0); apply("monthly", 7); apply("yearly", 4)
      for (i = 1; i <= NR; i++) if (mark[i] != "keep") print path[i]
    }' | while IFS= read -r each; do
    rm "$each" && echo "INFO: removing backup '$storage:backup/${each##*/"$storage".}'"
  done
}
