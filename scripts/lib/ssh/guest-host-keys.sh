# Runs on a Proxmox VE node, and reports the SSH host keys or addresses of a guest. The node can be trusted with that, because it has root access to the guest
# anyway. The caller puts guest-agent.sh in front, and appends a call of print_host_keys or print_addresses.

set -fu
R=${QUORATE_ROOT-}
[ -n "$R" ] || PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin

# $1 pct or qm, $2 VMID. Prints "key TYPE KEY" for each key, "elsewhere NODE" if another node has the guest, "absent" if no node has it, or "silent REASON".
print_host_keys() {
  config=
  set +f
  for each in "$R/etc/pve/nodes/"*/lxc/"$2.conf" "$R/etc/pve/nodes/"*/qemu-server/"$2.conf"; do
    [ ! -f "$each" ] || config=${each#"$R/etc/pve/nodes/"}
  done
  set -f
  own_node=
  { IFS=. read -r own_node _ <"$R/etc/hostname"; } 2>/dev/null
  case ${config%%/*} in
  '') echo absent ;;
  "$own_node") print_local_host_keys "$@" ;;
  *) echo "elsewhere ${config%%/*}" ;;
  esac
}

# $1 VMID. Prints "address CONFIGURED CURRENT" for each address of the guest. They differ for a running VM until its next start; Proxmox VE lists the old ones in
# [special:cloudinit] until then.
# shellcheck disable=SC2016 # awk's own variables
print_addresses() {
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

cat_keys='cat /etc/ssh/ssh_host_*_key.pub'

# $1 pct or qm, $2 VMID of a guest on this node.
print_local_host_keys() {
  if [ "$1" = pct ]; then read_container_keys "$2"; else read_vm_keys "$2"; fi
  # pct also prints warnings about the cluster's configuration, such as a permission for a user who does not exist.
  printf '%s\n' "$keys" | sed -nE 's/^(ssh|ecdsa)-/key &/p' | grep . ||
    printf 'silent %s\n' "$(printf '%s' "$keys" | tail -c 200 | tr '\n\t\r' '   ')"
}

# $1 VMID. Sets keys, also to an error. "pct exec" needs over a second to start lxc-attach, so it runs only if LXC's own tools give no answer.
read_container_keys() {
  if running=$(timeout -k 1 $((4 * ${timeout_factor:-1})) lxc-ls --active -1 2>/dev/null </dev/null); then
    keys="container '$1' not running!"
    printf '%s\n' "$running" | grep -qx "$1" || return 0
    keys=$(timeout -k 1 $((4 * ${timeout_factor:-1})) lxc-attach --name "$1" --clear-env -- sh -c "$cat_keys" 2>/dev/null </dev/null) && return 0
  fi
  keys=$(timeout -k 2 $((60 * ${timeout_factor:-1})) pct exec "$1" -- sh -c "$cat_keys" 2>&1 </dev/null)
  [ $? -ne 124 ] || keys="pct exec did not finish within $((60 * ${timeout_factor:-1})) s, so the node is too slow (for more time, raise timeoutFactor in lab.yaml)"
}

# $1 VMID. Sets keys, also to an error. Without an agent, the keys that cloud-init printed at creation are used.
read_vm_keys() {
  recorded=$R/etc/pve/quorate/guests/$1.keys
  keys=$(ask_agent "$1" guest-exec "$cat_keys") || keys=
  if [ -z "$keys" ] && { [ ! -f "$recorded" ] || may_have_agent "$1"; }; then
    # The agent answers {"exitcode": 0, "out-data": "ssh-ed25519 AAAA… root@vm\nssh-rsa …"}.
    keys=$(timeout -k 2 $((60 * ${timeout_factor:-1})) qm guest exec "$1" -- sh -c "$cat_keys" 2>&1 </dev/null)
    case $keys in *'"out-data"'*) keys=$(printf '%s\n' "$keys" | sed -n 's/.*"out-data" *: *"\([^"]*\)".*/\1/p' | sed 's/\\n/\n/g') ;; esac
  fi
  case $keys in ssh-* | ecdsa-*) ;; *) [ ! -f "$recorded" ] || keys=$(cat "$recorded") ;; esac
}

# $1 VMID of the VM at config. A running VM has a PID file, unless the node keeps those elsewhere.
may_have_agent() {
  [ -d "$R/run/qemu-server" ] || return 0
  [ -e "$R/run/qemu-server/$1.pid" ] && grep -q '^agent:' "$R/etc/pve/nodes/$config"
}
