#!/bin/sh
# A test double for creating, starting and stopping guests with pct and qm, based on pve-container 6.1.10 and qemu-server 9.2.6. The program name selects pct or qm. The
# supported options and their formats are a subset of the Proxmox VE API schema (API2/LXC.pm, API2/Qemu.pm).
#
# Rehearsal nodes use it too; their guests are machines that run from the start. A guest is running while run/guests/VMID exists on its node. A volume is a file in
# run/volumes that contains a random token, so that a test can detect whether it was replaced.
set -u
# shellcheck source=container-nic.sh
. "${0%/*}/container-nic.sh"
# shellcheck source=guest-hardware.sh
. "${0%/*}/guest-hardware.sh"
# shellcheck source=storages.sh
. "${0%/*}/storages.sh"
R=${QUORATE_ROOT-}
SIM=$R/run/sim
NL='
'
program=${guest_program:-pct}
# The directory that contains the simulated hosts. Empty in a rehearsal.
lab=
[ ! -r "$SIM/lab" ] || IFS= read -r lab <"$SIM/lab"
IFS=. read -r node _ <"$R/etc/hostname"
case $program in
pct) kind=lxc what=CT ;;
*) kind=qemu-server what=VM ;;
esac

die() {
  printf '%s\n' "$1" >&2
  exit 255
}

# The task of a resize prints its error, and the command exits 0.
fail_task() {
  printf '%s\n' "$1" >&2
  exit 0
}

not_implemented() { die "$program $* is not implemented by this test double"; }

# $1 is the key, $2 the reason.
wrong() { die "400 Parameter verification failed.$NL$1: $2"; }

command=${1-} vmid=${2-}
[ "$program $command" != 'qm disk' ] && [ "$program $command" != 'qm guest' ] || vmid=${3-}
case $vmid in '' | *[!0-9]* | 0* | ? | ??) wrong vmid 'invalid format - value does not look like a valid VM ID' ;; esac
conf=$R/etc/pve/nodes/$node/$kind/$vmid.conf
runs=$R/run/guests/$vmid
# With this file a running VM is in that run state of QEMU, such as paused or io-error.
halted=$SIM/halted-$vmid

need_conf() {
  [ -f "$conf" ] || die "Configuration file 'nodes/$node/$kind/$vmid.conf' does not exist"
  locked=$(sed -n '/^\[/q;s/^lock: *//p' "$conf")
  [ -z "$locked" ] || [ "$command" = unlock ] || [ "$command:$locked" = unmount:mounted ] || [ "$command" = status ] || die "$what is locked ($locked)"
}

# $1 is "STORE:SIZE,…", $2 the key. Creates a volume and sets `volume` to its configuration entry.
allocate() {
  storage=${1%%:*} rest=${1#*:}
  # A rehearsal cannot know the content types and the images of the real nodes.
  if [ -n "$lab" ]; then need_disk_storage "$program" "$storage"; else need_storage "$storage"; fi
  case $rest in *import-from=*:import/*)
    imported=${rest#*import-from=}
    [ -z "$lab" ] || has_file "$R" "${imported%%,*}" || die "volume '${imported%%,*}' does not exist"
    ;;
  esac
  size=${rest%%,*} more=
  case $rest in *,*) more=,${rest#*,} ;; esac
  case $size in '' | *[!0-9]*) wrong "$2" 'invalid format - unable to parse volume ID' ;; esac
  number=0
  while [ -e "$R/run/volumes/$storage.vm-$vmid-disk-$number" ]; do number=$((number + 1)); done
  mkdir -p "$R/run/volumes"
  tr -d '\n' </proc/sys/kernel/random/uuid >"$R/run/volumes/$storage.vm-$vmid-disk-$number"
  [ ! -e "$SIM/sizes/$storage.vm-$vmid-disk-$number" ] || rm "$SIM/sizes/$storage.vm-$vmid-disk-$number"
  allocated="${allocated-} $storage.vm-$vmid-disk-$number"
  case $more in *import-from=*) size=1 more=${more%,import-from=*} ;; esac
  volume=$storage:vm-$vmid-disk-$number$more,size=${size}G
}

# $1 is the key, $2 the value. Validates as Proxmox VE does, and sets `value` to the configuration entry, or to empty if the option is not stored.
take() {
  value=$2
  case $1 in archive) not_implemented create --archive ;; ssh-public-keys) ;; *) check_option "$1" "$2" ;; esac
  case $program:$1 in
  pct:hostname | qm:name) case $2 in *[!A-Za-z0-9.-]* | -* | '') wrong "$1" "value does not look like a valid DNS name" ;; esac ;;
  *:memory) [ "$2" -ge 16 ] 2>/dev/null || wrong "$1" "value must have a minimum value of 16" ;;
  *:tags) case ";$2" in *';'[!A-Za-z0-9_]* | *[!A-Za-z0-9_+.\;-]*) wrong "$1" 'invalid format - invalid characters in tag' ;; esac ;;
  pct:net[0-9]*) value=$(container_nic "$vmid" "$1" "$2") ;;
  pct:ssh-public-keys | qm:sshkeys)
    [ -f "$2" ] || wrong "$1" "unable to open file '$2'"
    ! grep -qv '^\(ssh\|ecdsa\)-[^ ]* [^ ]' "$2" || wrong "$1" 'SSH public key validation error'
    keys=$2 value=
    ;;
  pct:rootfs | pct:mp[0-9]*)
    allocate "$2" "$1"
    value=$volume
    ;;
  qm:scsi[0-9]* | qm:virtio[0-9]* | qm:sata[0-5] | qm:ide[0-3] | qm:efidisk0)
    case $2 in
    *:cloudinit) value=${2%%:*}:vm-$vmid-cloudinit,media=cdrom ;;
    *,media=cdrom* | /dev/*) ;;
    *) allocate "$2" "$1" && value=$volume ;;
    esac
    ;;
  # A NIC gets a MAC address, unless it has one.
  qm:net[0-9]*) case $2 in *=??:??:??:??:??:??*) ;; *) value=${2%%,*}=$(generate_mac "$vmid" "$1")${2#"${2%%,*}"} ;; esac ;;
  esac
}

create() {
  [ ! -e "$R/etc/pve/corosync.conf" ] || corosync-quorumtool -s >/dev/null 2>&1 || die 'cluster not ready - no quorum?'
  set +f
  for other in "$R/etc/pve/nodes/"*/*/"$vmid.conf"; do
    [ -f "$other" ] || continue
    other=${other#"$R/etc/pve/nodes/"}
    case $other in */lxc/*) kind=CT ;; *) kind=VM ;; esac
    die "$kind $vmid already exists on node '${other%%/*}'"
  done
  set -f
  shift 2
  if [ "$program" = pct ]; then
    case ${1-} in
    *:vztmpl/*) [ -f "$R/var/lib/vz/template/cache/${1##*/}" ] || die "unable to create CT $vmid - volume '$1' does not exist" ;;
    *) die "unable to use volume ${1-} - content type needs to be 'vztmpl'" ;;
    esac
    shift
  fi
  keys='' lines='' name=''
  case $program:$(umask) in pct:*[1357]) die "unable to create CT $vmid - tar: /var/lib/lxc/$vmid/rootfs: Cannot open: Permission denied" ;; esac
  [ ! -e "$SIM/fails-to-create" ] || die "unable to create CT $vmid - $(cat "$SIM/fails-to-create")"
  # A rejected option leaves no volume.
  allocated=
  # shellcheck disable=SC2154 # The loop assigns it.
  trap 'for each in $allocated; do rm -f "$R/run/volumes/$each"; done' EXIT
  while [ $# -gt 0 ]; do
    case $1 in --?*) key=${1#--} ;; *) die '400 too many arguments' ;; esac
    [ $# -ge 2 ] || die "Option $key requires an argument"
    take "$key" "$2"
    case $key in hostname | name) name=$value ;; esac
    [ -z "$value" ] || lines=$lines$key:\ $value$NL
    shift 2
  done
  trap - EXIT
  mkdir -p "${conf%/*}"
  # Uses tee, because a non-root shell can write there only through it.
  printf 'lock: create\n%s' "$lines" | sort | tee "$conf" >/dev/null
  [ ! -e "$SIM/slow-to-create" ] || /bin/sleep "$(cat "$SIM/slow-to-create")"
  if [ -n "$keys" ] && [ -n "$lab" ] && [ -d "$lab/$name" ]; then
    mkdir -p "$lab/$name/root/.ssh"
    cp "$keys" "$lab/$name/root/.ssh/authorized_keys"
  fi
  grep -v '^lock: ' "$conf" >"$conf.tmp" && mv -f "$conf.tmp" "$conf"
}

# Arguments: clone TEMPLATE VMID --full 1 --storage STORAGE --name NAME [--target NODE]. Every disk gets a new volume.
clone() {
  need_conf
  template=$conf vmid=$3 target=$node name=''
  shift 3
  while [ $# -ge 2 ]; do
    case $1 in --storage) to=$2 ;; --target) target=$2 ;; --name | --hostname) name="${1#--}: $2" ;; esac
    shift 2
  done
  [ "$target" = "$node" ] || sed -n "/^[a-z]*: $to\$/,/^\$/p" "$R/etc/pve/storage.cfg" 2>/dev/null | grep -Eq '^(nfs|cifs|rbd):|shared 1' ||
    die "can't clone to non-shared storage '$to'"
  conf=$R/etc/pve/nodes/$target/$kind/$vmid.conf
  [ ! -e "$conf" ] || die "$what $vmid already exists on node '$target'"
  lines=$name$NL
  while IFS= read -r line; do
    case $line in
    '#'* | template:* | name:* | hostname:*) continue ;;
    *-cloudinit*) line="${line%%:*}: $to:vm-$vmid-cloudinit,media=cdrom" ;;
    *-disk-*,size=*G) size=${line##*size=} && allocate "$to:${size%G}" "${line%%:*}" && line="${line%%:*}: $volume" ;;
    esac
    lines=$lines$line$NL
  done <"$template"
  mkdir -p "${conf%/*}"
  { sed -n '/^#/p' "$template" && printf '%s' "$lines" | sort; } | tee "$conf" >/dev/null
}

# Arguments: SLOT STORAGE [--delete 1]. The copy gets the lowest free number. A pending change keeps the old volume.
move_volume() {
  need_conf
  [ "$program" = qm ] || [ ! -e "$runs" ] || die 'cannot move volumes of a running container'
  old=$(sed -n "/^\\[/q;s/^$1: \\([^,]*\\).*/\\1/p" "$conf")
  [ -n "$old" ] || die "disk '$1' does not exist"
  [ "$program" = pct ] || [ "${old%%:*}" != "$2" ] || die "you can't move to the same storage with same format"
  allocate "$2:1" "$1"
  cp "$R/run/volumes/${old%%:*}.${old#*:}" "$R/run/volumes/$2.vm-$vmid-disk-$number"
  unused=0 kept=
  while grep -q "^unused$unused:" "$conf"; do unused=$((unused + 1)); done
  if [ "${3-} ${4-}" = '--delete 1' ]; then rm "$R/run/volumes/${old%%:*}.${old#*:}"; else kept="\\nunused$unused: $old"; fi
  mkdir -p "$SIM/sizes" && sed -n "/^\\[/q;s/^$1: .*size=\\([0-9]*[GM]\\).*/\\1/p" "$conf" >"$SIM/sizes/${old%%:*}.${old#*:}"
  sed "0,/^$1: /s#^$1: $old\\(.*\\)#$1: ${volume%%,*}\\1$kept#" "$conf" >"$conf.tmp" && mv -f "$conf.tmp" "$conf"
}

# Applies pending changes. A container's disk keeps its actual size (LXC/Config.pm apply_pending_mountpoint), and a VM's gets the size in the pending line.
apply_pending() {
  grep -qE '^\[(PENDING|pve:pending|special:cloudinit)\]' "$conf" || return 0
  awk -v "program=$program" -v "vmid=$vmid" -v "sizes=$SIM/sizes" "$register_unused"'
    /^\[/ { part = $0 ~ /^\[(PENDING|pve:pending)\]/ ? "pending" : $0 ~ /^\[special:cloudinit\]/ ? "cloudinit" : "snapshot" }
    part == "cloudinit" { next }
    part == "snapshot" { rest = rest $0 "\n"; next }
    /^(#|lxc\.)/ { print; fflush() }
    !/^[a-z][a-z_-]*[0-9]*:/ { next }
    {
      key = $0
      sub(/:.*/, "", key)
      text = substr($0, length(key) + 3)
      if (part == "pending" && key == "delete") { count = split(text, gone, ","); for (i = 1; i <= count; i++) delete own[gone[i]]; next }
      if (key ~ /^(rootfs|mp[0-9]+)$/ && key in own && volume_of(key, own[key]) == volume_of(key, text) && match(own[key], /size=[0-9]+[GT]/)) {
        size = substr(own[key], RSTART, RLENGTH)
        sub(/size=[0-9]+[GT]/, size, text)
      }
      own[key] = text
      if (part == "") was[key] = text
    }
    END {
      register_unused()
      for (key in own) print key ": " own[key] | "sort"
      close("sort")
      if (rest != "") printf "\n%s", rest
    }' "$conf" >"$conf.tmp" && mv -f "$conf.tmp" "$conf"
}

need_agent() {
  need_conf
  [ -e "$runs" ] || die "VM $vmid is not running"
  [ ! -e "$SIM/no-agent" ] || die 'QEMU guest agent is not running'
}

# The arguments are a command to run in the guest. A simulated guest has no MTU to set. With run/sim/commands-succeed, unknown commands exit 0.
run_inside() {
  case $* in
  true | 'sh -ec file=/etc/network/interfaces'*) ;;
  false) return 1 ;;
  'sh -ec umask 077; mkdir -p /root/.ssh'*)
    name=$(sed -n 's/^hostname: *//p' "$conf" | head -n 1)
    [ -z "$lab" ] || [ ! -d "$lab/$name" ] || { mkdir -p "$lab/$name/root/.ssh" && cat >>"$lab/$name/root/.ssh/authorized_keys"; }
    ;;
  'sh -ec user='*' home=/root;'* | 'sh -c '*' key-files '* | 'sh -s own-hosts-line '* | 'sh -c '*' own-name '* | 'quorate-app health '*)
    name=$(sed -n 's/^\(host\)*name: *//p' "$conf" | head -n 1)
    [ -z "$lab" ] || [ ! -d "$lab/$name" ] || QUORATE_ROOT=$lab/$name "$@"
    ;;
  'sh -c [ ! -d '*' ] || find '*)
    name=$(sed -n 's/^hostname: *//p' "$conf" | head -n 1)
    [ -z "$lab" ] || sh -c "$3" sh "$lab/$name$5" | sed "s|^$lab/$name||"
    ;;
  'sh -c cat /etc/ssh/ssh_host_*_key.pub')
    name=$(sed -n 's/^\(host\)*name: *//p' "$conf" | head -n 1)
    set +f
    cat "$lab/$name/etc/ssh/"ssh_host_*_key.pub 2>/dev/null
    ;;
  *) [ -e "$SIM/commands-succeed" ] || not_implemented exec "$1" ;;
  esac
}

# A guest keeps the address that a simulated dnsmasq has reserved for its MAC address until its next start.
take_lease() {
  { [ -n "$lab" ] && grep -q ip=dhcp "$conf"; } || return 0
  (set +f && cat "$lab"/*/run/sim/dhcp-reservations 2>/dev/null) | while IFS=, read -r mac leased _; do
    ! grep -qiF "=$mac" "$conf" || echo "$leased"
  done >"$SIM/lease-$vmid"
}

# Each start gets a unique ID.
switch_on() { take_lease && mkdir -p "${runs%/*}" && tr -d '\n' </proc/sys/kernel/random/uuid >"$runs"; }

refuse_paused() { ! grep -qsx -e paused -e suspended -e prelaunch "$halted" || die 'VM is paused - cannot shutdown'; }

[ "$program $command ${2-}" != 'qm disk move' ] || { command=move-volume && shift; }
case $program:$command in
*:create) create "$@" ;;
*:clone) clone "$@" ;;
*:move-volume) shift 2 && move_volume "$@" ;;
*:start)
  need_conf
  [ ! -e "$runs" ] || die "$what $vmid already running"
  [ ! -e "$SIM/fails-to-boot" ] || die "startup for container '$vmid' failed"
  apply_pending
  [ ! -e "$SIM/fails-to-start" ] || ! grep -q -f "$SIM/fails-to-start" "$conf" || die "startup for container '$vmid' failed"
  switch_on
  [ -z "$lab" ] || echo "$vmid" >>"$SIM/starts"
  ;;
*:reboot)
  need_conf
  refuse_paused
  [ -e "$runs" ] || die "VM $vmid not running"
  rm -f "$runs"
  apply_pending
  [ ! -e "$SIM/fails-to-start" ] || ! grep -q -f "$SIM/fails-to-start" "$conf" || die "$what $vmid: startup for container '$vmid' failed"
  switch_on
  ;;
*:stop | *:shutdown)
  need_conf
  case "$command $*" in stop* | *'--forceStop 1'*) ;; *) refuse_paused ;; esac
  [ "$program" = qm ] || [ -e "$runs" ] || die "CT $vmid not running"
  [ "$command" = stop ] || [ ! -e "$SIM/ignores-shutdown-$vmid" ] || die "$what $vmid did not shut down - got timeout"
  rm -f "$runs" "$halted"
  ;;
qm:resume)
  need_conf
  [ -e "$runs" ] || die "VM $vmid not running"
  rm -f "$halted"
  ;;
*:status)
  need_conf
  if [ -e "$runs" ]; then echo "status: $(cat "$halted" 2>/dev/null || echo running)"; else echo 'status: stopped'; fi
  ;;
pct:exec)
  need_conf
  [ -e "$runs" ] || die "container '$vmid' not running!"
  shift 3
  run_inside "$@"
  ;;
qm:agent)
  need_agent
  [ "${3-}" = ping ] || not_implemented "$@"
  ;;
qm:guest)
  need_agent
  shift 4
  said=$(run_inside "$@")
  code=$?
  [ "$code" != 255 ] || exit 255
  printf '{\n   "exitcode" : %s,\n   "exited" : 1' "$code"
  [ -z "$said" ] || printf ',\n   "out-data" : "%s"' "$(printf '%s' "$said" | awk '{ printf "%s\\n", $0 }')"
  printf '\n}\n'
  ;;
pct:resize | qm:disk)
  need_conf
  [ "$program" = pct ] || shift
  disk=$3 size=$4
  grep -q "^$disk: " "$conf" || die "disk '$disk' does not exist"
  old=$(sed -n "/^\\[/q;s/^$disk: .*size=\\([0-9]*\\)G.*/\\1/p" "$conf")
  stored=$SIM/sizes/$(sed -n "/^\\[/q;s/^$disk: \\([^,]*\\).*/\\1/p" "$conf" | tr :/ ..)
  [ ! -e "$stored" ] || { read -r actual <"$stored" && [ "${actual%G}" -gt "${old:-0}" ] 2>/dev/null && old=${actual%G}; }
  # pct checks the size before its task begins, and qm in its task.
  [ "$program" != pct ] || [ "${size%G}" -ge "${old:-0}" ] || die 'unable to shrink disk size'
  [ "${size%G}" -ge "${old:-0}" ] || fail_task 'shrinking disks is not supported'
  [ ! -e "$SIM/fails-to-resize" ] || fail_task "$(cat "$SIM/fails-to-resize")"
  [ "$program" != pct ] || [ "${size%G}" -ne "${old:-0}" ] || die 'disk is already at specified size'
  [ "${size%G}" -ne "${old:-0}" ] || exit 0
  # A pending entry keeps the size that it was written with.
  ! grep -q '^\[PENDING' "$conf" || { mkdir -p "$SIM/sizes" && echo "$size" >"$stored"; }
  sed "1,/^\\[/s/^\\($disk: .*size=\\)[0-9]*G/\\1$size/" "$conf" >"$conf.tmp" && mv -f "$conf.tmp" "$conf"
  [ "$program" != pct ] || [ ! -e "$SIM/fails-to-grow-file-system" ] || echo "Failed to update the container's filesystem: $(cat "$SIM/fails-to-grow-file-system")"
  ;;
pct:mount)
  need_conf
  mkdir -p "$R/var/lib/lxc/$vmid/rootfs" && echo 'lock: mounted' >>"$conf"
  ;;
*:unlock | pct:unmount)
  need_conf
  grep -v '^lock: ' "$conf" >"$conf.tmp" && mv -f "$conf.tmp" "$conf"
  ;;
*:destroy)
  need_conf
  # shellcheck source=destroy-guest.sh
  . "${0%/*}/destroy-guest.sh"
  ;;
*) not_implemented "$command" ;;
esac
