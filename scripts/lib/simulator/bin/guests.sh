#!/bin/sh
# A test double for configuring guests with qm and pct, based on qemu-server 9.2.6 and pve-container 6.1.10. The program name selects qm or pct.
#   set VMID --KEY VALUE … [--delete KEY,…] [--revert KEY,…]
# A guest is running while run/guests/VMID exists. Changes that cannot be hot-plugged go to [PENDING], or [pve:pending] for a container.
# The old name and ipconfigN of a running VM are kept below [special:cloudinit]. With run/sim/fails-to-hotplug a new mount point stays pending, and the call fails.
# So does the change of a CD, once for each line of run/sim/closes-tray.
set -fu
# shellcheck source=container-nic.sh
. "${0%/*}/container-nic.sh"
# shellcheck source=guest-hardware.sh
. "${0%/*}/guest-hardware.sh"
# shellcheck source=storages.sh
. "${0%/*}/storages.sh"
R=${QUORATE_ROOT-}
NL='
'
sizes=$R/run/sim/sizes
program=${guest_program:-${0##*/}}

refuse() {
  printf '%s\n' "$1" >&2
  exit 255
}

# $1 is the key, $2 the reason.
refuse_value() { refuse "400 Parameter verification failed.$NL$1: $2"; }

[ "${1-}" = set ] || refuse "ERROR: unknown command '$program ${1-}'"
vmid=${2-}
case $vmid in '' | *[!0-9]* | 0* | ? | ??) refuse_value vmid 'invalid format - value does not look like a valid VM ID' ;; esac
shift 2
case $program in
pct) kind=lxc what=CT ;;
*) kind=qemu-server what=VM ;;
esac
# Simulated hosts that share one /etc/pve have no symlink to their own node directory.
if [ -r "$R/run/sim/host" ]; then
  node=nodes/$(cat "$R/run/sim/host")
else
  node=$(readlink "$R/etc/pve/local") || refuse 'ipcc_send_rec[1] failed: Connection refused'
fi
conf=$R/etc/pve/$node/$kind/$vmid.conf
[ -f "$conf" ] || refuse "Configuration file '$node/$kind/$vmid.conf' does not exist"

# $1 is a file of SSH keys. The simulated VM gets them at once.
install_keys() {
  home=${R%/*}/$(sed -n 's/^name: *//p' "$conf" | head -n 1)
  [ -z "$R" ] || [ "$home" = "${R%/*}/" ] || [ ! -d "$home" ] || { mkdir -p "$home/root/.ssh" && cp "$1" "$home/root/.ssh/authorized_keys"; }
}

# $1 is "STORE:GIB,mp=…". Sets `value` to the volume's configuration entry. A volume is a file that contains a random token.
new_volume() {
  storage=${1%%:*} size=${1%%,*} number=1
  # A rehearsal cannot know the storages of the real nodes.
  [ ! -r "$R/run/sim/lab" ] || need_disk_storage "$program" "$storage"
  while [ -e "$R/run/volumes/$storage.vm-$vmid-disk-$number" ]; do number=$((number + 1)); done
  mkdir -p "$R/run/volumes"
  tr -d '\n' </proc/sys/kernel/random/uuid >"$R/run/volumes/$storage.vm-$vmid-disk-$number"
  [ ! -e "$sizes/$storage.vm-$vmid-disk-$number" ] || rm "$sizes/$storage.vm-$vmid-disk-$number"
  case $key in tpmstate0) size=4M ;; *) size=${size#*:}G ;; esac
  value=$storage:vm-$vmid-disk-$number${1#"${1%%,*}"},size=$size
}

# $1 is "VOLUME,…". Gives `value` the size that the volume has on its storage, as far as this test double knows it.
read_volume_size() {
  size=$({
    cat "$sizes/$(printf %s "${1%%,*}" | tr :/ ..)"
    sed -n "/^\\[/q;s#^[a-z0-9]*: ${1%%,*},.*size=\\([0-9]*[GM]\\).*#\\1#p" "$conf"
  } 2>/dev/null | sort -h | tail -n 1)
  [ -z "$size" ] || value=$(printf %s "$1" | sed -e "s/,size=[^,]*/,size=$size/;t" -e "s/\$/,size=$size/")
}

# $1 is update or remove, $2 the key. Protection counts as it was before the call.
check_protection() {
  case $program:$2 in pct:mp[0-9]*) ;; *) return 0 ;; esac
  [ "$(sed -n '/^\[/q;s/^protection: *//p' "$conf")" != 1 ] || refuse "can't $1 CT $vmid drive '$2' - protection mode enabled"
}

changes='' gone='' reverted='' digest='' description=
while [ $# -gt 0 ]; do
  case $1 in --?*=*) option=$1 && shift && set -- "${option%%=*}" "${option#*=}" "$@" ;; esac
  case $1 in --?*) key=${1#--} ;; *) refuse '400 too many arguments' ;; esac
  [ $# -ge 2 ] || refuse "Option $key requires an argument"
  if [ "$key" = delete ]; then
    gone=$2 rest=$2,
    while [ -n "$rest" ]; do check_protection remove "${rest%%,*}" && rest=${rest#*,}; done
  elif [ "$key" = revert ]; then
    reverted=$2
  elif [ "$key" = digest ]; then
    digest=$2
  elif [ "$key" = description ]; then
    description=$(print_comments "$2")
  else
    value=$2
    check_protection update "$key"
    check_option "$key" "$2"
    case $2 in *:cloudinit) value=${2%%:*}:vm-$vmid-cloudinit,media=cdrom ;; esac
    case $program:$key in
    qm:sshkeys) install_keys "$2" ;;
    pct:net*) value=$(container_nic "$vmid" "$key" "$2") ;;
    # The default of "tag-style" in datacenter.cfg.
    *:tags) value=$(printf '%s\n' "$2" | tr 'A-Z;' 'a-z\n' | LC_ALL=C sort -u | tr '\n' ';') && value=${value%;} ;;
    esac
    # "STORE:GIB" requests a new volume.
    case $key:${2%%,*} in
    *:*:*-disk-*) read_volume_size "$value" ;;
    *:/* | *:*:*[!0-9]*) ;;
    mp*) [ -e "$R/run/sim/fails-to-hotplug" ] || new_volume "$2" ;;
    scsi[0-9]*:*:* | virtio[0-9]*:*:* | sata?:*:* | ide?:*:* | tpmstate0:*:*) new_volume "$2" ;;
    esac
    changes=$changes$key:\ $value$NL
  fi
  shift 2
done
case $program:,$gone, in pct:*,memory,* | pct:*,rootfs,* | pct:*,ostype,* | *:*,unprivileged,*) refuse "unable to delete required option '$gone'" ;; esac
[ -n "$changes$gone$reverted$description" ] || refuse 'no options specified'
[ -z "$digest" ] || [ "$digest  -" = "$(sha1sum <"$conf")" ] || case $program in
pct) refuse 'detected modified configuration - file changed by other user? Try again.' ;;
*) refuse 'checksum mismatch (file change by other user?)' ;;
esac
locked=$(sed -n '/^\[/q;s/^lock: *//p' "$conf")
[ -z "$locked" ] || refuse "$what is locked ($locked)"
if [ -e "$R/run/guests/$vmid" ]; then runs=1; else runs=0; fi
# With run/sim/fails-to-set the task fails, and the command exits 0, as "pvesh set" does.
[ ! -e "$R/run/sim/fails-to-set" ] || { cat "$R/run/sim/fails-to-set" >&2; exit 0; }
# Removing an unused disk deletes its volume, if the guest owns it.
case ,$gone in *,unused*)
  for key in $(printf %s "$gone" | tr , ' '); do
    case $key in unused*) rm -f "$R/run/volumes/$(sed -n "/^\\[/q;s/^$key: \\([^:]*\\):\\(vm-$vmid-\\)/\\1.\\2/p" "$conf")" 2>/dev/null ;; esac
  done
  ;;
esac
stuck=
[ "$runs" = 0 ] || [ ! -e "$R/run/sim/fails-to-hotplug" ] || stuck=$(printf '%s' "$changes" | sed -n 's/^\(mp[0-9]*\):.*/\1/p' | head -n 1)
closed_tray=
[ "$runs" = 0 ] || [ ! -s "$R/run/sim/closes-tray" ] || closed_tray=$(printf '%s' "$changes" | sed -n 's/^\([a-z]*[0-9]*\):.*media=cdrom.*/\1/p' | head -n 1)
[ -z "$closed_tray" ] || { stuck=$closed_tray && sed -i 1d "$R/run/sim/closes-tray"; }

# Proxmox VE writes the sorted keys first, then pending changes, then snapshots.
# shellcheck disable=SC2016 # awk's own variables
text=$(printf '%s' "$changes" | description=$description awk -v "runs=$runs" -v "gone=$gone" -v "reverted=$reverted" -v "stuck=$stuck" -v "program=$program" -v "vmid=$vmid" -v "sizes=$sizes" "$register_unused"'
  function cold_options(text,  names, i, found) {
    for (i = split("aio cache discard iothread product queues ro ssd vendor", names, " "); i > 0; i--) if (match(text, "," names[i] "=[^,]*")) found = found substr(text, RSTART, RLENGTH)
    return found
  }
  function at_once(key, is, text) {
    if (key == stuck) return 0
    if (key ~ /^(cpulimit|cpuunits|migrate_.*|vmstatestorage|ci(type|upgrade|user)|onboot|startup|protection|tags|hostname|name|(net|unused)[0-9]+)$/) return 1
    if (is && key in own && key ~ /^(scsi|virtio|sata|ide)[0-9]+$/) return cold_options(own[key]) == cold_options(text)
    if (program == "qm" && key ~ /^(memory|vcpus)$/) return "hotplug" in was && index(was["hotplug"], key == "memory" ? key : "cpu")
    if (key == "balloon") return (key in own && own[key] == "0") == (is && text == "0")
    return program == "pct" ? key ~ /^(cores|memory|swap)$/ || (key ~ /^(mp|dev)[0-9]+$/ && !(key in own)) : key ~ /^((usb|ipconfig|scsi|virtio)[0-9]+|shares|sshkeys|tablet)$/
  }
  function change(key, is, text) {
    delete waits[key]
    delete leaves[key]
    if (is && (key in own) && own[key] == text) return
    if (runs && !at_once(key, is, text)) { if (is) waits[key] = text; else if (key in own) leaves[key]; return }
    if (runs && key ~ /^(ipconfig|name$)/) keep_booted(key, is, text)
    if (is) own[key] = text; else delete own[key]
  }
  function keep_booted(key, is, text) {
    if (key in booted) { if (is && booted[key] == text) delete booted[key] }
    else if (key in added) { if (!is) delete added[key] }
    else if (key in own) booted[key] = own[key]
    else if (is) added[key]
  }
  function sorted(list, names,   key, count, i, other) {
    for (key in list) names[++count] = key
    for (i = 2; i <= count; i++) {
      key = names[i]
      for (other = i - 1; other > 0 && names[other] > key; other--) names[other + 1] = names[other]
      names[other + 1] = key
    }
    return count + 0
  }
  FILENAME == "-" { key = $0; sub(/:.*/, "", key); change(key, 1, substr($0, length(key) + 3)); next }
  /^\[(PENDING|pve:pending)\]/ { part = "waits"; next }
  /^\[special:cloudinit\]/ { part = "booted"; next }
  /^\[/ { part = "snapshots" }
  part == "snapshots" { rest = rest $0 "\n"; next }
  /^lxc\./ { raw = raw $0 "\n"; next }
  /^#/ { comment = comment $0 "\n"; next }
  /^[a-z][a-z_-]*[0-9]*:/ {
    key = $0
    sub(/:.*/, "", key)
    text = substr($0, length(key) + 2)
    sub(/^ +/, "", text)
    if (part == "") own[key] = was[key] = text
    else if (part == "booted" && key == "added") { count = split(text, names, /,/); for (i = 1; i <= count; i++) added[names[i]] }
    else if (part == "booted") booted[key] = text
    else if (key == "delete") { count = split(text, names, /,/); for (i = 1; i <= count; i++) leaves[names[i]] }
    else waits[key] = text
  }
  END {
    count = split(reverted, names, /,/)
    for (i = 1; i <= count; i++) { delete waits[names[i]]; delete leaves[names[i]] }
    count = split(gone, names, /,/)
    for (i = 1; i <= count; i++) change(names[i], 0, "")
    register_unused()
    if (ENVIRON["description"] != "") print ENVIRON["description"]
    else if (("," gone ",") !~ /,description,/) printf "%s", comment
    split("", names)
    count = sorted(own, names)
    for (i = 1; i <= count; i++) print names[i] ": " own[names[i]]
    printf "%s", raw
    split("", names)
    count = sorted(leaves, names)
    for (i = 1; i <= count; i++) list = list (i > 1 ? "," : "") names[i]
    if (list != "") waits["delete"] = list
    split("", names)
    count = sorted(waits, names)
    if (count > 0) print (program == "pct" ? "\n[pve:pending]" : "\n[PENDING]")
    for (i = 1; i <= count; i++) print names[i] ": " waits[names[i]]
    split("", names)
    count = sorted(added, names)
    for (i = 1; i <= count; i++) booted["added"] = (i > 1 ? booted["added"] "," : "") names[i]
    split("", names)
    count = sorted(booted, names)
    if (count > 0) print "\n[special:cloudinit]"
    for (i = 1; i <= count; i++) print names[i] ": " booted[names[i]]
    if (rest != "") printf "\n%s", rest
  }' "$conf" -) || exit 255
if ! printf '%s\n' "$text" | tee "$conf.tmp.$$" >/dev/null 2>&1 || ! mv -f "$conf.tmp.$$" "$conf"; then
  refuse "unable to open file '$conf.tmp.$$' - Permission denied"
fi
[ -z "$closed_tray" ] || refuse_value "$stuck" "hotplug problem - VM $vmid qmp command 'blockdev-remove-medium' failed - Tray of device '$stuck' is not open"
[ -z "$stuck" ] || refuse_value "$stuck" "unable to hotplug $stuck: $(cat "$R/run/sim/fails-to-hotplug")"
printf 'update %s %s:%s\n' "$what" "$vmid" "$(printf '%s' " $changes" | tr '\n' ' ')"
