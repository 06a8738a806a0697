#!/bin/sh
# The configuration keys that the test doubles of qm and pct accept. Sourced by guests.sh and new-guests.sh.
# shellcheck disable=SC2154 # `program` is set by the caller

# $1 is the key, $2 the value. Exits if Proxmox VE would reject them. Most values are accepted as they are, because "quorate check" knows their types, and a
# rule that is too strict here would make the demo fail for a correct lab.
check_option() {
  case $program:$1 in
  qm:acpi | qm:allow-ksm | qm:autostart | qm:ciupgrade | qm:freeze | qm:keephugepages | qm:kvm | qm:localtime | qm:numa | qm:reboot | qm:tablet | qm:tdf | pct:console | pct:debug | pct:unprivileged | *:onboot | *:protection)
    case $2 in 0 | 1 | on | off | yes | no | true | false) ;; *) echo '400 unable to parse boolean option' >&2 && exit 255 ;; esac
    ;;
  qm:virtio[0-9]*) case ,$2 in *,ssd=*) refuse_hardware "$1" "invalid format - format error${NL}$1.ssd: property is not defined in schema and the schema does not allow additional properties" ;; esac ;;
  pct:net[0-9]*) require_property name "$@" ;;
  pct:mp[0-9]*) require_property mp "$@" ;;
  qm:scsi[0-9]* | qm:sata[0-5] | qm:ide[0-3] | qm:efidisk0 | qm:tpmstate0 | qm:hostpci[0-9]* | qm:usb[0-9]* | qm:net[0-9]* | qm:ipconfig[0-9]* | qm:numa[0-7] | qm:serial[0-3]) ;;
  qm:affinity | qm:agent | qm:amd-sev | qm:audio0 | qm:balloon | qm:bios | qm:boot | qm:cicustom | qm:citype | qm:ciuser | qm:cpu | qm:hotplug | qm:hugepages) ;;
  qm:intel-tdx | qm:ivshmem | qm:keyboard | qm:machine | qm:migrate_downtime | qm:migrate_speed | qm:name | qm:rng0 | qm:scsihw | qm:shares | qm:smbios1 | qm:sockets) ;;
  qm:spice_enhancements | qm:sshkeys | qm:startdate | qm:vcpus | qm:vga | qm:vmstatestorage | qm:watchdog) ;;
  pct:cmode | pct:dev[0-9]* | pct:entrypoint | pct:features | pct:hostname | pct:rootfs | pct:swap | pct:timezone | pct:tty) ;;
  *:arch | *:cores | *:cpulimit | *:cpuunits | *:memory | *:nameserver | *:ostype | *:searchdomain | *:startup | *:tags) ;;
  *) printf 'Unknown option: %s\n400 unable to parse option\n' "$1" >&2 && exit 255 ;;
  esac
}

# $1 is the property, $2 the key, $3 its value.
require_property() {
  case ,$3 in *,"$1"=*) ;; *) refuse_hardware "$2" "invalid format - format error${NL}$2.$1: property is missing and it is not optional" ;; esac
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
