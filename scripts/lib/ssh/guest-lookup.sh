# Runs on a Proxmox VE node, and reports what the login to each of several guests depends on. The caller puts guest-host-keys.sh in front, and appends a call
# of find_stopped_guests and then one of look_up_guest for each guest.

NL='
'

# $1 … VMIDs. Standard input is list-idle-guests.sh. Sets idle_guests to its output, and guest_names to lines "VMID NAME" with the first label of each name. Leaves both
# empty without quorum, because HA may have started the node's guests elsewhere.
# shellcheck disable=SC2016 # awk's own variables
find_stopped_guests() {
  idle_guests='' guest_names='' own_node=''
  { IFS=. read -r own_node _ <"$R/etc/hostname"; } 2>/dev/null
  members=$(cat "$R/etc/pve/.members" 2>/dev/null </dev/null)
  case $members in *'"quorate": 1'*) ;; '' | *'"cluster"'*) return 0 ;; esac

  idle_guests=$(timeout -k 1 $((4 * ${timeout_factor:-1})) sh -s "$own_node" "$@")
  [ -n "$idle_guests" ] || return 0
  idle_configs=$(printf '%s\n' "$idle_guests" | sed 's|^pct |lxc/|; s|^qm |qemu-server/|; s|$|.conf|')
  guest_names=$(cd "$R/etc/pve/nodes/$own_node" && printf '%s\n' "$idle_configs" | xargs grep -sHE -m 1 '^(hostname|name): ' | awk -F '[/.: ]+' '{ print $2, tolower($5) }')
}

# $1 VMID, $2 the name that the guest must have to count as stopped. Prints "guest", and then "stopped" or its addresses.
look_up_guest() {
  echo guest
  case $idle_guests$NL in *" $1$NL"*)
    case $NL$guest_names$NL in *"$NL$1 $2$NL"*) echo stopped && return ;; esac
    ;;
  esac
  print_addresses "$1"
}
