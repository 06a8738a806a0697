# What a node of Proxmox VE tells of a guest's SSH host keys: it is root there anyway. Behind it stands: tell TOOL VMID.
# Prints "key TYPE KEY" for each, "elsewhere NODE" where another node has the guest, "absent" where none has, or "silent WHY".
set -fu
R=${QUORATE_ROOT-}
[ -n "$R" ] || PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin

tell() {
  at=
  set +f
  for each in "$R/etc/pve/nodes/"*/lxc/"$2.conf" "$R/etc/pve/nodes/"*/qemu-server/"$2.conf"; do
    [ ! -f "$each" ] || at=${each#"$R/etc/pve/nodes/"}
  done
  set -f
  own=
  { IFS=. read -r own _ <"$R/etc/hostname"; } 2>/dev/null
  case ${at%%/*} in
  '') echo absent ;;
  "$own") tell_own "$@" ;;
  *) echo "elsewhere ${at%%/*}" ;;
  esac
}

# $1 VMID. Prints "address CONFIGURED CURRENT" for each address of the guest. They differ for a running VM until its next start; Proxmox VE lists the old ones in
# [special:cloudinit] until then.
# shellcheck disable=SC2016 # awk's own variables
tell_addresses() {
  set +f
  for each in "$R/etc/pve/nodes/"*/lxc/"$1.conf" "$R/etc/pve/nodes/"*/qemu-server/"$1.conf"; do
    [ ! -f "$each" ] || awk '
      /^\[/ { section = $0 }
      /^(net|ipconfig)[0-9]+:/ {
        count = split($2, all, ",")
        for (i = 1; i <= count; i++) {
          if (split(all[i], word, "[=/]") != 3 || word[1] !~ /^ip6?$/) continue
          if (section == "") configured[$1, word[1]] = word[2]
          if (section == "" || section == "[special:cloudinit]") current[$1, word[1]] = word[2]
        }
      }
      END { for (key in configured) print "address", configured[key], current[key] }' "$each"
  done
  set -f
}

# The words are those of the guest's own shell.
# shellcheck disable=SC2016
tell_own() {
  ask='cat /etc/ssh/ssh_host_*_key.pub'
  case $1 in
  pct)
    keys=$(timeout -k 2 60 pct exec "$2" -- sh -c "$ask" 2>&1 </dev/null)
    [ $? -ne 124 ] || keys='pct exec did not finish within 60 s, so the node may be overloaded'
    ;;
  *)
    # {"exitcode": 0, "out-data": "ssh-ed25519 AAAA… root@vm\nssh-rsa …"}. Without an agent there is what cloud-init said when the VM was made.
    keys=$(timeout -k 2 60 qm guest exec "$2" -- sh -c "$ask" 2>&1 </dev/null)
    case $keys in *'"out-data"'*) keys=$(printf '%s\n' "$keys" | sed -n 's/.*"out-data" *: *"\([^"]*\)".*/\1/p' | sed 's/\\n/\n/g') ;; esac
    case $keys in ssh-* | ecdsa-*) ;; *) [ ! -f "$R/etc/pve/quorate/guests/$2.keys" ] || keys=$(cat "$R/etc/pve/quorate/guests/$2.keys") ;; esac
    ;;
  esac
  case $keys in
  ssh-* | ecdsa-*) printf '%s\n' "$keys" | sed 's/^/key /' ;;
  *) printf 'silent %s\n' "$(printf '%s' "$keys" | head -c 200 | tr '\n\t\r' '   ')" ;;
  esac
}
