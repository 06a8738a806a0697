#!/bin/sh
# Simulates how pvecm sets up SSH between nodes (PVE::Cluster::Setup). Source this file after sim.sh; do not execute it.
# Variables are shared with sim.sh, net.sh and the calling program.
# shellcheck disable=SC2034,SC2154
PVE=$QUORATE_ROOT/etc/pve
SSH=$QUORATE_ROOT/root/.ssh
SSHD=$QUORATE_ROOT/etc/ssh

setup_sshd_config() {
  [ -e "$SSHD/sshd_config" ] || die "can't open '/etc/ssh/sshd_config' - No such file or directory"
  ! grep -q '^PermitRootLogin[[:space:]]\{1,\}yes[[:space:]]*$' "$SSHD/sshd_config" || return 0
  if grep -q '^#\{0,1\}PermitRootLogin' "$SSHD/sshd_config"; then
    awk '!is_done && /^#?PermitRootLogin/ { $0 = "PermitRootLogin yes"; is_done = 1 } { print }' "$SSHD/sshd_config" >"$SSHD/sshd_config.$$"
    mv "$SSHD/sshd_config.$$" "$SSHD/sshd_config"
  else
    printf 'PermitRootLogin yes\n' >>"$SSHD/sshd_config"
  fi
  systemctl reload-or-restart ssh
}

setup_root_keys() {
  mkdir -p "$SSH"
  [ -e "$SSH/id_rsa.pub" ] || ssh-keygen -t rsa -N '' -b 4096 -f "$SSH/id_rsa"
  [ -e "$SSH/config" ] || printf 'Ciphers aes128-ctr,aes192-ctr,aes256-ctr\n' >"$SSH/config"
}

# Turns root's authorized_keys into a symlink into /etc/pve. Existing keys are carried over if /etc/pve has none yet, and set aside otherwise.
link_authorized_keys() {
  mkdir -p "$PVE/priv"
  shared_keys=$PVE/priv/authorized_keys
  imported=
  if [ ! -e "$shared_keys" ]; then
    : >"$shared_keys"
    [ ! -e "$SSH/authorized_keys" ] || cat "$SSH/authorized_keys" >"$shared_keys"
    imported=yes
  fi
  if [ -f "$SSH/authorized_keys" ] && [ ! -L "$SSH/authorized_keys" ]; then
    mv "$SSH/authorized_keys" "$SSH/authorized_keys.org"
  fi
  [ -L "$SSH/authorized_keys" ] || ln -s ../../etc/pve/priv/authorized_keys "$SSH/authorized_keys"
  [ -z "$imported" ] || rm -f "$SSH/authorized_keys.org"
}

# Merges the shared keys, the keys set aside and the host's own key, without duplicates.
merge_keys() {
  for file in "$PVE/priv/authorized_keys" "$SSH/authorized_keys.org" "$SSH/id_rsa.pub"; do
    [ ! -e "$file" ] || cat "$file"
  done | awk '/^#/ || !/(^| )ssh-(rsa|dsa) / { print; next } { for (i = 1; i < NF; i++) if ($i ~ /^ssh-(rsa|dsa)$/) key = $(i + 1) } !seen[key]++' >"$PVE/priv/authorized_keys.$$"
  mv "$PVE/priv/authorized_keys.$$" "$PVE/priv/authorized_keys"
  rm -f "$SSH/authorized_keys.org"
}

# $1 is the node, $2 its address. Replaces the system's known hosts with those in /etc/pve. Of the existing entries, only RSA keys are kept.
share_known_hosts() {
  read -r kind host_key _ <"$SSHD/ssh_host_rsa_key.pub"
  {
    cat "$PVE/priv/known_hosts" 2>/dev/null
    [ -L "$SSHD/ssh_known_hosts" ] || grep ' ssh-rsa ' "$SSHD/ssh_known_hosts" 2>/dev/null
    printf '%s %s %s\n' "$1" "$kind" "$host_key" "$2" "$kind" "$host_key"
  } | awk '!seen[$1]++' >"$PVE/priv/known_hosts.$$"
  mv "$PVE/priv/known_hosts.$$" "$PVE/priv/known_hosts"
  ln -sfn ../pve/priv/known_hosts "$SSHD/ssh_known_hosts"
}

unshare_known_hosts() {
  [ -L "$SSHD/ssh_known_hosts" ] || return 0
  cat "$PVE/priv/known_hosts" >"$SSHD/ssh_known_hosts.$$" 2>/dev/null || :
  mv -f "$SSHD/ssh_known_hosts.$$" "$SSHD/ssh_known_hosts"
}

# $1 is the node.
node_folders() {
  for folder in "$PVE/priv" "$PVE/nodes/$1/lxc" "$PVE/nodes/$1/qemu-server" "$PVE/nodes/$1/openvz" "$PVE/nodes/$1/priv"; do
    [ -d "$folder" ] || mkdir -p "$folder"
  done
}

# $1 is the node. If $2 is yes, a new certificate is generated even if one exists.
node_files() {
  node_folders "$1"
  for file in authkey.pub priv/authkey.key pve-www.key priv/pve-root-ca.key pve-root-ca.pem "nodes/$1/pve-ssl.key" "nodes/$1/pve-ssl.pem"; do
    if [ -e "$PVE/$file" ] && { [ -z "$2" ] || [ "${file##*/}" != pve-ssl.pem ]; }; then continue; fi
    first_line /proc/sys/kernel/random/uuid
    printf 'a stand-in, %s\n' "$line" >"$PVE/$file"
  done
}

# Simulates `pvecm updatecerts`, which runs on every start of the web interface. If $1 is yes, a new certificate is generated.
update_files() {
  link_authorized_keys
  echo '(re)generate node files'
  [ -z "$1" ] || echo 'generate new node certificate'
  node_files "$NODE" "$1"
  echo 'merge authorized SSH keys'
  merge_keys
  read -r kind host_key _ <"$SSHD/ssh_host_rsa_key.pub"
  printf '%s %s %s' "$NODE" "$kind" "$host_key" >"$PVE/nodes/$NODE/ssh_known_hosts"
}
