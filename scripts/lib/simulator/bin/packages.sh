# Shared by the apt and dpkg test doubles. Source this file after sim.sh. run/sim/archive has one file per installable package, with these lines:
#   path PATH (a program)   conf PATH (a conffile below /etc)   unit NAME (enabled and started on install, unless a preset disables it)
#   script NAME (a unit backed by an init script; presets are ignored, and a masked unit is skipped)
#   source NAME   depends NAME   removes NAME   upgrades NAME   size KIB   breaks MESSAGE (configuration fails)   waits SECONDS (during configuration)
# run/sim/dpkg has one file per installed package, containing "ii", or "iF" if the package is only unpacked. Messages and exit codes match apt 3.0.4 and dpkg 1.22, as
# measured on Debian 13.
# Variables are used by the scripts that source this file, and set by sim.sh.
# shellcheck disable=SC2034,SC2154
ARCHIVE=$SIM/archive
DPKG=$SIM/dpkg
[ -d "$DPKG" ] || mkdir -p "$DPKG" "$ARCHIVE"

# each WORD PACKAGE: sets `found` to the values of this keyword in the package's file, one per line.
each() {
  found=
  while IFS=' ' read -r word value; do
    [ "$word" != "$1" ] || found=$found$value$NL
  done <"$ARCHIVE/$2"
}

# Sets `half` to the packages that are unpacked but not configured.
find_half() {
  half=
  for file in "$DPKG"/*; do
    [ -e "$file" ] || continue
    first_line "$file"
    [ "$line" = ii ] || half="$half ${file##*/}"
  done
}

unpack() {
  printf 'Unpacking %s (1.0) ...\n' "$1"
  echo iF >"$DPKG/$1"
  each path "$1"
  for path in $found; do
    mkdir -p "$QUORATE_ROOT${path%/*}"
    printf '#!/bin/sh\n# Stands for the program: the simulated one is found by PATH.\n' >"$QUORATE_ROOT$path"
    chmod 0755 "$QUORATE_ROOT$path"
  done
  each unit "$1"
  for unit in $found; do
    mkdir -p "$QUORATE_ROOT/lib/systemd/system"
    printf '[Unit]\nDescription=%s\n[Install]\nWantedBy=multi-user.target\n' "$unit" >"$QUORATE_ROOT/lib/systemd/system/$unit"
  done
  each conf "$1"
  for path in $found; do
    mkdir -p "$QUORATE_ROOT${path%/*}"
    # As with --force-confold, an existing file is kept.
    [ ! -e "$QUORATE_ROOT$path" ] || path=$path.dpkg-dist
    printf '# the default of %s\n' "$1" >"$QUORATE_ROOT$path"
  done
}

configure() {
  printf 'Setting up %s (1.0) ...\n' "$1"
  each waits "$1"
  [ -z "$found" ] || /bin/sleep "${found%"$NL"}"
  each breaks "$1"
  if [ -n "$found" ]; then
    printf 'dpkg: error processing package %s (--configure):\n %s' "$1" "$found" >&2
    return 1
  fi
  each unit "$1"
  for unit in $found; do
    if is_preset_off "$unit"; then
      printf '%s is a disabled or a static unit, not starting it.\n' "$unit" >&2
    else
      "$HERE/systemctl" enable "$unit" && "$HERE/systemctl" start "$unit"
    fi
  done
  each script "$1"
  for unit in $found; do
    [ "$(readlink "$QUORATE_ROOT/etc/systemd/system/$unit")" = /dev/null ] || "$HERE/systemctl" start "$unit"
  done
  echo ii >"$DPKG/$1"
}

# Conffiles stay.
remove() {
  printf 'Removing %s (1.0) ...\n' "$1"
  each path "$1"
  for path in $found; do rm -f "$QUORATE_ROOT$path"; done
  each unit "$1"
  for unit in $found; do rm -f "$QUORATE_ROOT/lib/systemd/system/$unit"; done
  rm -f "$DPKG/$1"
}

is_preset_off() {
  for file in "$QUORATE_ROOT"/etc/systemd/system-preset/*.preset; do
    [ ! -e "$file" ] || ! has_line "$file" "disable $1" || return 0
  done
  return 1
}
