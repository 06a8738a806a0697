# Creates a guest as a full clone of a template, for create-guest.sh. Based on pve-container 6.1.10 and qemu-server 9.2.6.
#
# A clone starts out with its template's addresses and keys. /etc/pve/quorate/guests/VMID.clone exists until it has its own, so that an interrupted creation
# continues there, and a finished one is not repeated.

# $1 VMID of the template, $2 for a container whether it must be privileged (true or false), for a VM the slot that must have a disk, or "-". Sets clone_node.
check_clone_source() {
  find_guest_by_vmid "$1"
  clone_node=$guest_owner clone_problem=
  if [ -z "$guest_at" ]; then
    clone_problem='no node has a template with that VMID'
  elif [ "$guest_kind" != "$create_tool" ]; then
    clone_problem='one of the two is a container, and the other is a VM'
  elif [ "$(print_guest_value template)" != 1 ]; then
    clone_problem="it is not a template; convert it on $clone_node under More > Convert to template"
  else
    case ${2-}:$(print_guest_value unprivileged) in
    true:1) clone_problem='it is unprivileged, which a clone cannot change; remove "privileged"' ;;
    false: | false:0) clone_problem='it is privileged, which a clone cannot change; write  privileged: true  under "create"' ;;
    *[0-9]:*)
      clone_disks=$(sed -nE '/^\[/q;/media=cdrom/d;s/^((scsi|virtio|sata|ide)[0-9]+):.*/\1/p' "$guest_at")
      case $NL$clone_disks$NL in *"$NL$2$NL"*) ;; *) clone_problem="it has no disk $2; write  bootDisk: ${clone_disks%%"$NL"*}  under \"create\"" ;; esac
      ;;
    esac
  fi
  [ -n "$clone_problem" ] || return 0
  echo "VMID $1 cannot be cloned, because $clone_problem"
  return 1
}

# $1 VMID of the template, $2 the storage for the clone's disks.
clone_template() {
  echo "$1" >"$clone_marker" || return
  IFS=. read -r own_node _ <"$R/etc/hostname"
  case $create_tool:$clone_node in
  "pct:$own_node") pct clone "$1" "$create_id" --full 1 --storage "$2" --hostname "$create_name" ;;
  "qm:$own_node") qm clone "$1" "$create_id" --full 1 --storage "$2" --name "$create_name" ;;
  pct:*) pvesh create "/nodes/$clone_node/lxc/$1/clone" --newid "$create_id" --target "$own_node" --full 1 --storage "$2" --hostname "$create_name" ;;
  *) pvesh create "/nodes/$clone_node/qemu/$1/clone" --newid "$create_id" --target "$own_node" --full 1 --storage "$2" --name "$create_name" ;;
  esac || clone_problem=failed
  # pvesh exits 0 if its task fails.
  find_guest_by_vmid "$create_id"
  [ -n "$clone_problem" ] || [ "$guest_owner $guest_lock" != "$own_node -" ] || return 0
  [ -n "$guest_at" ] || rm -f "$clone_marker"
  [ "$clone_node" = "$own_node" ] ||
    echo "template $1 is on $clone_node, and Proxmox VE clones to another node only between shared storages: use a shared \"storage\", a template on $own_node, or  node: $clone_node"
  return 1
}

# $1 key. Prints its value in the file guest_at, without pending changes and snapshots.
print_guest_value() {
  sed -n "/^\\[/q;s/^$1: *//p" "$guest_at"
}

# $1 "STORAGE SLOT …" for a cloud-init drive if the template has no usable one, or "-". Then KEY=VALUE for each option to set.
configure_clone() {
  clone_is_configured=yes
  [ -f "$clone_marker" ] || return 0
  find_guest_by_vmid "$create_id"
  [ "$guest_name" = "$create_name" ] || {
    echo "the guest with VMID $create_id is named $guest_name, so it is not the clone of $create_name"
    return 1
  }
  clone_keys=' '
  clone_slots=$1
  shift
  for clone_option; do
    shift
    # It may be more than the template's memory, so apply_settings sets both in one call.
    case $clone_option in balloon=*) continue ;; esac
    case $clone_option in net[0-9]*) clone_option=${clone_option%%=*}=$(print_cloned_nic "${clone_option%%=*}" "${clone_option#*=}") ;; esac
    clone_keys="$clone_keys${clone_option%%=*} "
    set -- "$@" "--${clone_option%%=*}" "${clone_option#*=}"
  done
  if [ "$clone_slots" != - ] && ! grep -q "vm-$create_id-cloudinit" "$guest_at"; then
    find_cloud_init_slot
    [ -z "$clone_slot" ] || set -- "$@" "--$clone_slot" "${clone_slots%% *}:cloudinit"
  fi
  clone_unwanted=
  # shellcheck disable=SC2013 # keys are single words
  for clone_key in $(sed -nE '/^\[/q;s/^((net|ipconfig)[0-9]+):.*/\1/p' "$guest_at"); do
    case $clone_keys in *" $clone_key "*) ;; *) clone_unwanted=$clone_unwanted,$clone_key ;; esac
  done
  drop_custom_cloud_init
  [ -z "$clone_custom" ] || set -- "$@" --cicustom "$clone_custom"
  [ -z "$clone_unwanted" ] || set -- "$@" --delete "${clone_unwanted#,}"
  run_with_placeholders "$create_tool" set "$create_id" "$@" || return
  [ "$clone_slots" = - ] || move_cloud_init_drive
}

# With UEFI or q35, cloud kernels miss a drive on IDE or SATA at the first boot. The drive holds no data, and Proxmox VE allows only one, so it is deleted first.
# After an interruption, configure_clone adds it again.
move_cloud_init_drive() {
  clone_drive=$(sed -nE "/^\\[/q;s/^((ide|sata)[0-9]+):.*vm-$create_id-cloudinit.*/\\1/p" "$guest_at")
  [ -n "$clone_drive" ] || return 0
  case $(print_guest_value bios):$(print_guest_value machine) in ovmf:* | *q35*) ;; *) return 0 ;; esac
  # Windows reads the drive where it is, and may have no driver for VirtIO SCSI.
  case $(print_guest_value ostype) in w*) return 0 ;; esac

  find_cloud_init_slot
  case $clone_slot:$(print_guest_value scsihw) in
  scsi*:virtio-scsi*) qm set "$create_id" --delete "$clone_drive" && qm set "$create_id" "--$clone_slot" "${clone_slots%% *}:cloudinit" ;;
  *) echo "WARN: the cloud-init drive stays on $clone_drive, because there is no free slot on a VirtIO SCSI controller. If the VM gets no address, give it that controller, and move the drive there." ;;
  esac
}

# Sets clone_slot to the first free one of clone_slots, or to empty.
find_cloud_init_slot() {
  for clone_slot in ${clone_slots#* }; do [ -n "$(print_guest_value "$clone_slot")" ] || return 0; done
  clone_slot=
}

# $1 key and $2 value of a NIC of the lab. Adds the model and the options of the template's NIC.
print_cloned_nic() {
  print_guest_value "$1" | awk -F , -v "nic=$2" '{
    for (i = 1; i <= NF; i++)
      if (i == 1 && nic ~ /^virtio/) { sub(/=.*/, "", $1); sub(/^virtio/, $1, nic) }
      else if ($i !~ /^(bridge|gw6?|hwaddr|ip6?|link_down|mtu|name|tag|type)=/) nic = nic "," $i
  } END { print nic }'
}

# A template's own network data would replace the lab's addresses, and its user data the keys of a managed guest. Sets clone_custom to the parts of cicustom
# that stay, or adds the key to clone_unwanted.
drop_custom_cloud_init() {
  clone_custom=
  case $clone_keys in *' cicustom '*) return ;; esac
  [ -n "$(print_guest_value cicustom)" ] || return 0
  clone_kept=vendor
  [ "$create_is_managed" = yes ] || clone_kept='vendor|user|meta'
  clone_custom=$(print_guest_value cicustom | tr , '\n' | grep -E "^($clone_kept)=" | paste -sd ,)
  [ -n "$clone_custom" ] || clone_unwanted=$clone_unwanted,cicustom
}

# After the first start. A cloned container has the host keys and authorized keys of its template; in a VM, cloud-init replaces them.
finish_clone() {
  [ -f "$clone_marker" ] || return 0
  if [ "$create_tool:$create_is_managed" = pct:yes ]; then
    write_authorized_keys && pct exec "$create_id" -- sh -ec "$clone_keys_script" <"$create_keys" || return
  fi
  rm -f "$clone_marker"
}

# shellcheck disable=SC2016 # the container's shell expands it
clone_keys_script='umask 077; mkdir -p /root/.ssh; { echo; cat; } >>/root/.ssh/authorized_keys
new=$(mktemp -d /etc/ssh/new.XXXXXX); mkdir -p "$new/etc/ssh"; ssh-keygen -A -f "$new" >/dev/null; chmod 644 "$new"/etc/ssh/*.pub
mv -f "$new"/etc/ssh/* /etc/ssh/; rm -r "$new"; timeout '$((60 * timeout_factor))' systemctl try-restart ssh.service || :'
