#!/bin/sh
# Simulates pveam (container templates), based on pve-manager 9.2.11 (CLI/pveam.pm). run/sim/templates lists the downloadable templates; a test may change it.
set -u
SIM=${QUORATE_ROOT-}/run/sim
cache=${QUORATE_ROOT-}/var/lib/vz/template/cache

arch=$(dpkg --print-architecture)

die() {
  printf '%s\n' "$1" >&2
  exit 255
}

# All storages keep their templates in one folder.
need_storage() {
  [ "$1" = local ] || grep -qs "^[a-z]*: $1\$" "${QUORATE_ROOT-}/etc/pve/storage.cfg" || die "storage '$1' does not exist"
}

offered() {
  if [ -f "$SIM/templates" ]; then cat "$SIM/templates"; else printf '%s\n' "debian-12-standard_12.12-1_$arch.tar.zst" "debian-13-standard_13.1-2_$arch.tar.zst" \
    "ubuntu-24.04-standard_24.04-2_$arch.tar.zst"; fi
}

case ${1-} in
update) if [ -e "$SIM/fails-to-download" ]; then echo 'update failed - see /var/log/pveam.log for details' >&2; else echo 'update successful'; fi ;;
available) offered | awk '{ arch = $1; sub(/.*_/, "", arch); sub(/\..*/, "", arch); printf "%-15s %-60s %s\n", "system", $1, arch }' ;;
list)
  need_storage "$2"
  printf '%-60s %s\n' NAME SIZE
  set +f
  for file in "$cache"/*; do
    case $file in *.tar | *.tar.gz | *.tar.xz | *.tar.zst | *.tar.bz2) printf '%-60s %s\n' "$2:vztmpl/${file##*/}" 123.45MB ;; esac
  done
  ;;
download)
  need_storage "$2"
  offered | grep -qxF -e "$3" || die "no such template"
  # The real pveam exits with 0 if its task fails.
  [ ! -e "$SIM/fails-to-download" ] || exec cat "$SIM/fails-to-download" >&2
  mkdir -p "$cache" && : >"$cache/$3"
  ;;
*) die "pveam ${1-} is not implemented by this test double" ;;
esac
