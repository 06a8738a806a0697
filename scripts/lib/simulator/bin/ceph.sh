# Shared by the Ceph test doubles. Source this file after sim.sh. The cluster's state is in .lab/ceph, which test/deployment/labs/simulated-ceph.ts creates:
#   daemons (TYPE ID HOST ADDRESS)   pools (NAME SIZE MIN_SIZE)   checks (NAME SEVERITY MUTED MESSAGE)   keys (config keys)   calls (HOST COMMAND, a log)
#   noout/NAME ("cluster", "osd.3" or a host bucket)   broken/TYPE.ID   out/osd.ID   recovery (seconds after an OSD starts)   hang (HOW COMMAND)
# A daemon runs if its host has run/sim/loaded/ceph-TYPE.ID, which contains its version and its start time.
# Variables are used by the scripts that source this file, and set by sim.sh.
# shellcheck disable=SC2034,SC2154
CEPH=$LAB/.lab/ceph

# is_up TYPE ID HOST
is_up() { [ -e "$LAB/$3/run/sim/loaded/ceph-$1.$2" ] && [ ! -e "$CEPH/broken/$1.$2" ]; }

# is_recovering ID HOST
is_recovering() {
  first_line "$CEPH/recovery"
  [ -n "$line" ] && is_up osd "$1" "$2" || return 1
  read -r _ started <"$LAB/$2/run/sim/loaded/ceph-osd.$1"
  read -r now _ <"$LAB/$2/proc/uptime"
  [ -n "$started" ] && remaining=$((started + line - ${now%.*})) && [ "$remaining" -gt 0 ]
}

print_version() {
  first_line "$SIM/ceph-version"
  printf 'ceph version %s (0000000) simulated (stable)\n' "${line:-19.2.3}"
}

# run_unit TYPE ACTION ID
run_unit() {
  if [ "$2" = stop ]; then
    rm -f "$SIM/loaded/ceph-$1.$3"
    return
  fi
  first_line "$SIM/ceph-version"
  uptime_seconds
  printf '%s %s\n' "$line" "${up%.*}" >"$SIM/loaded/ceph-$1.$3"
  printf '%s start %s.%s\n' "${QUORATE_ROOT##*/}" "$1" "$3" >>"$CEPH/calls"
}
