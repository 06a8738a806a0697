#!/bin/sh
# The hardware and the other configuration keys that the test doubles of qm and pct accept. Sourced by guests.sh and new-guests.sh.
# shellcheck disable=SC2154 # `program` is set by the caller

# $1 is the key, $2 the value. Fails for an unknown key, and exits for an invalid value.
check_hardware() {
  case $program:$1 in
  qm:acpi | qm:allow-ksm | qm:autostart | qm:ciupgrade | qm:freeze | qm:keephugepages | qm:kvm | qm:localtime | qm:numa | qm:reboot | qm:tablet | qm:tdf | pct:console | pct:debug | *:protection)
    case $2 in 0 | 1) ;; *) echo '400 unable to parse boolean option' >&2 && exit 255 ;; esac
    ;;
  qm:balloon | qm:migrate_speed | qm:shares | qm:sockets | qm:vcpus | pct:tty | *:cpuunits)
    case $2 in *[!0-9]*) refuse_hardware "$1" "type check ('integer') failed - got '$2'" ;; esac
    ;;
  pct:dev[0-9]*) case $2 in /dev/* | *path=/dev/*) ;; *) refuse_hardware "$1" 'invalid format - format error' ;; esac ;;
  qm:scsi[0-9]* | qm:virtio[0-9]* | qm:sata[0-5] | qm:ide[0-3] | qm:tpmstate0 | qm:hostpci[0-9]* | qm:numa[0-7] | qm:serial[0-3]) ;;
  qm:affinity | qm:agent | qm:amd-sev | qm:audio0 | qm:bios | qm:boot | qm:citype | qm:ciuser | qm:cpu | qm:hotplug | qm:hugepages | qm:intel-tdx | qm:ivshmem) ;;
  qm:keyboard | qm:machine | qm:migrate_downtime | qm:rng0 | qm:scsihw | qm:smbios1 | qm:spice_enhancements | qm:startdate | qm:vmstatestorage | qm:watchdog) ;;
  pct:cmode | pct:entrypoint | pct:timezone | *:arch | *:cpulimit | *:nameserver | *:ostype | *:searchdomain) ;;
  *) return 1 ;;
  esac
}

refuse_hardware() {
  printf '400 Parameter verification failed.\n%s: %s\n' "$1" "$2" >&2
  exit 255
}

# $1 is a description. Prints it as Proxmox VE stores it: as percent-encoded comments.
print_comments() {
  printf '%s\n' "$1" | LC_ALL=C awk 'BEGIN { for (i = 1; i < 256; i++) byte[sprintf("%c", i)] = i }
    {
      line = "#"
      for (i = 1; i <= length($0); i++) line = line ((one = substr($0, i, 1)) ~ /[ -$&-9;-~]/ ? one : sprintf("%%%02X", byte[one]))
      print line
    }'
}

# The awk function that keeps the unusedN keys of `own` in order. `was` has the keys before the change, and `waits` the pending ones. A VM forgets a volume of
# another guest. The storage knows the size of a volume, so that of a detached one is kept in run/sim/sizes.
# shellcheck disable=SC2016,SC2034 # awk's own variables; used by the callers
register_unused='
function volume_of(key, text) {
  sub(/,.*/, "", text)
  return key ~ /^(rootfs|(mp|scsi|virtio|sata|ide|efidisk|tpmstate|unused)[0-9]+)$/ && text ~ /:.*-disk-/ ? text : ""
}
function register_unused(  key, used, listed, volume, number, name) {
  for (key in own) if (key !~ /^unused/) used[volume_of(key, own[key])]
  for (key in waits) used[volume_of(key, waits[key])]
  for (key in own) if (key ~ /^unused/) { if (own[key] in used) delete own[key]; else listed[own[key]] }
  for (key in was) {
    volume = volume_of(key, was[key])
    if (volume == "" || key ~ /^unused/ || volume in used || volume in listed || (program == "qm" && !index(volume, "-" vmid "-disk-"))) continue
    for (number = 0; ("unused" number) in own; number++) continue
    own["unused" number] = name = volume
    gsub(/[:\/]/, ".", name)
    if (match(was[key], /size=[0-9]+[GM]/)) print substr(was[key], RSTART + 5, RLENGTH - 5) | ("mkdir -p \"" sizes "\" && cat >\"" sizes "/" name "\"")
  }
}'
