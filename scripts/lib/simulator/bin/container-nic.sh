#!/bin/sh
# Shared by guests.sh and new-guests.sh. Source this file; do not execute it.

# $1 is the VMID, $2 netN. Proxmox VE chooses a random address, so a guest never gets that of a destroyed one.
generate_mac() {
  destroyed=0
  [ ! -f "$R/run/sim/destroyed-$1" ] || destroyed=$(wc -l <"$R/run/sim/destroyed-$1")
  printf BC:24:11:%02X:%02X:%02X "$destroyed" "${2#net}" $(($1 % 256))
}

# $1 is the VMID, $2 netN, $3 its properties. Prints them as Proxmox VE stores them: the name first, the rest sorted, with a MAC address and a type.
container_nic() {
  nic=$3
  case ,$nic in *,hwaddr=*) ;; *) nic=$nic,hwaddr=$(generate_mac "$1" "$2") ;; esac
  case ,$nic in *,type=*) ;; *) nic=$nic,type=veth ;; esac
  printf '%s\n' "$nic" | tr , '\n' | sed 's/^name=/ &/' | LC_ALL=C sort -t = -k 1,1 | paste -s -d , | cut -c 2-
}
