#!/bin/sh
# Shared by the simulated programs. Source this file; do not execute it. A host's "/" is $QUORATE_ROOT.
# The programs run thousands of times, and starting a process costs more than their actual work. Functions therefore return results in variables to avoid subshells, and
# small files are read with shell builtins.
# Variables are used by the scripts that source this file.
# shellcheck disable=SC2034
: "${QUORATE_ROOT:?is the folder of the host}"
SIM=$QUORATE_ROOT/run/sim
# A real host keeps this state in memory, so a simulated full disk must not affect it.
ulimit -f unlimited 2>/dev/null
case $0 in */units/*) HERE=${0%/*/*} ;; *) HERE=${0%/*} ;; esac
NL='
'

# Sets `line` to the first line of a file, or to empty.
first_line() {
  line=
  [ ! -r "$1" ] || IFS= read -r line <"$1" || :
}

# has_line FILE LINE: whether the file has exactly this line.
has_line() {
  while IFS= read -r line || [ -n "$line" ]; do
    [ "$line" != "$2" ] || return 0
  done <"$1"
  return 1
}

# The directory that contains the lab's hosts. Empty for a standalone host.
first_line "$SIM/lab"
LAB=$line
[ -d "$SIM/units" ] || mkdir -p "$SIM/units" "$SIM/ip" "$SIM/link" "$SIM/timers" "$SIM/firing" "$SIM/loaded"

# All hosts share one folder of test doubles, so a double refuses to run on a host that lacks its program.
# require_program NAME [KIND]: hosts of that kind always have the program, and so does a folder that is not part of a lab.
require_program() {
  first_line "$SIM/kind"
  [ -n "$line" ] && [ "$line" != "${2-}" ] && [ ! -e "$QUORATE_ROOT/usr/bin/$1" ] && [ ! -e "$QUORATE_ROOT/usr/sbin/$1" ] || return 0
  printf 'sh: 1: %s: not found\n' "$1" >&2
  exit 127
}
case ${0##*/} in
  dnsmasq | haproxy | keepalived | tincd) require_program "${0##*/}" ;;
  ceph | curl | lxc-ls | pct | pvecm | pvesh | pvesm | pvesr | qm | vzdump) require_program "${0##*/}" node ;;
esac

# Sets `path` to the real location of a host path. Accepts both "/etc/x" and "$QUORATE_ROOT/etc/x". Executables resolve to those of the real machine.
on_host() {
  case $1 in
    "$QUORATE_ROOT"/* | /bin/* | /usr/bin/* | /proc/* | /dev/*) path=$1 ;;
    /*) path=$QUORATE_ROOT$1 ;;
    *) path=$1 ;;
  esac
}

# Sets `family` to the address family of $1.
family_of() {
  case $1 in *:*) family=inet6 ;; *) family=inet ;; esac
}

# Whether a test has marked this file as invalid for every validator, regardless of its format.
is_refused() {
  has_line "$1" '# embedded: refuse'
}

# Whether the unit or script at this host path must not run, because the lab's author wrote it. See skip-lab-commands.ts.
is_disabled_script() {
  [ -e "$SIM/disabled-scripts" ] && has_line "$SIM/disabled-scripts" "$1"
}

# Sets `up` to the host's uptime in seconds, with two decimals.
uptime_seconds() {
  up=0
  [ ! -r "$QUORATE_ROOT/proc/uptime" ] || read -r up _ <"$QUORATE_ROOT/proc/uptime"
}

journal() {
  uptime_seconds
  printf '%s %s\n' "$up" "$*" >>"$SIM/journal"
}
