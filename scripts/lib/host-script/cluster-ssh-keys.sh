# The SSH keys that a join needs, and the revocation of a removed node's key.

# Makes sure that the deployer can still log in after a join. root's authorized_keys is a link into /etc/pve, which a join replaces and which is missing while
# pmxcfs is down. So the key is copied to authorized_keys2, which is on disk and which sshd also reads. Input: key KEY, in base64, for each public key of the
# deployer.
cluster_enter() {
  key_files=$(sshd -T -C user=root,host=localhost,addr=127.0.0.1 2>/dev/null | sed -n 's/^authorizedkeysfile //p')
  login_line='' pve_folder=$(readlink -f "$R/etc/pve")
  while IFS=$TAB read -r _ login_key; do
    for key_file_name in ${key_files:-.ssh/authorized_keys}; do
      find_authorized_key "$key_file_name" "$login_key" || continue
      case $(readlink -f "$found_in") in
      "$pve_folder"/*) login_line=$found_line ;;
      *)
        record enters "$key_file_name"
        return 0
        ;;
      esac
    done
  done
  # The deployer's access does not depend on a file that the join replaces.
  if [ -z "$login_line" ]; then
    record enters elsewhere
    return 0
  fi
  case " $key_files " in
  *' .ssh/authorized_keys2 '* | *' %h/.ssh/authorized_keys2 '*) ;;
  *) refuse way "sshd does not read /root/.ssh/authorized_keys2, which keeps the SSH key valid while the node joins the cluster: add .ssh/authorized_keys2 to AuthorizedKeysFile in /etc/ssh/sshd_config, and reload ssh" ;;
  esac
  disk_key_file=$R/root/.ssh/authorized_keys2
  { [ ! -f "$disk_key_file" ] || cat "$disk_key_file"; printf '%s\n' "$login_line"; } | write_atomically "$disk_key_file" ||
    refuse state 'cannot write /root/.ssh/authorized_keys2'
  record enters .ssh/authorized_keys2
}

# $1 file as sshd's AuthorizedKeysFile names it, $2 key. Sets found_in and found_line.
find_authorized_key() {
  case $1 in /*) found_in=$R$1 ;; %h/*) found_in=$R/root/${1#%h/} ;; *) found_in=$R/root/$1 ;; esac
  [ -f "$found_in" ] || return 1
  while IFS= read -r found_line || [ -n "$found_line" ]; do
    case " $found_line " in *" $2 "*) return 0 ;; esac
  done <"$found_in"
  return 1
}

# On the joining node: reports root's public key, with which pvecm logs in to a member. Generates the key if there is none, as pvecm would.
cluster_key() {
  ensure_temp_dir
  if [ ! -f "$R/root/.ssh/id_rsa.pub" ]; then
    { mkdir -p "$R/root/.ssh" && ssh-keygen -q -t rsa -b 4096 -N '' -f "$R/root/.ssh/id_rsa" >"$T/err" 2>&1 </dev/null; } ||
      refuse key "ssh-keygen failed to generate a key for root: $(print_excerpt "$T/err")"
  fi
  record key "$(base64 -w0 <"$R/root/.ssh/id_rsa.pub")"
}

# On the member: authorizes the joining node's key. After the join, the cluster maintains the keys of its nodes in that file. Input: let LINE, in base64.
cluster_let() {
  IFS=$TAB read -r _ peer_line
  peer_line=$(printf '%s' "$peer_line" | base64 -d)
  peer_key_file=$R/root/.ssh/authorized_keys
  [ ! -f "$peer_key_file" ] || ! grep -qxF -e "$peer_line" "$peer_key_file" || return 0
  # The file may lack a final newline.
  [ ! -s "$peer_key_file" ] || [ -z "$(tail -c 1 "$peer_key_file")" ] || peer_line=$NL$peer_line
  printf '%s\n' "$peer_line" >>"$peer_key_file" || refuse state 'cannot write /root/.ssh/authorized_keys'
}

# On the joining node: adds the member's host keys to known_hosts for the duration of the join. Input: known ADDRESS TYPE KEY. Without input it removes them.
cluster_known() {
  known_file=$R/root/.ssh/known_hosts
  ensure_temp_dir
  [ ! -f "$known_file" ] || grep -v ' quorate-join$' "$known_file" >"$T/known"
  while IFS=$TAB read -r _ known_address known_kind known_key; do
    printf '%s %s %s quorate-join\n' "$known_address" "$known_kind" "$known_key"
  done >>"$T/known"
  { mkdir -p "$R/root/.ssh" && write_atomically "$known_file" <"$T/known"; } || refuse state 'cannot write /root/.ssh/known_hosts'
}

# On a member: revokes a removed node's access to the cluster. Input: server NAME; own KEY, for each key of the deployer; key KEY, root's key on that node.
cluster_revoke() {
  ensure_temp_dir
  IFS=$TAB read -r _ revoke_name
  deployer_keys='' revoked_key=''
  while IFS=$TAB read -r revoke_what revoke_key; do
    case $revoke_what in own) deployer_keys="$deployer_keys $revoke_key " ;; key) revoked_key=$revoke_key ;; esac
  done
  mkdir -p "$S/adopted" || refuse state 'cannot write to /var/lib/quorate'
  revoke_node_key "$revoke_name" "$S/adopted/authorized_keys.$revoke_name"
}

# $1 node, $2 a file that receives the removed lines. Removes the key with which that node's root logs in to the others: the one in revoked_key, and any with
# the comment root@NODE. The keys in deployer_keys stay, whatever their comment is.
revoke_node_key() {
  authorized_file=$R/etc/pve/priv/authorized_keys
  [ -f "$authorized_file" ] || return 0
  : >"$T/shut"
  while IFS= read -r authorized_line || [ -n "$authorized_line" ]; do
    line_target=stays
    case "$authorized_line " in *" root@$1 " | *" ${revoked_key:-root@$1} "*) line_target=shut ;; esac
    for deployer_key in $deployer_keys; do
      case " $authorized_line " in *" $deployer_key "*) line_target=stays ;; esac
    done
    printf '%s\n' "$authorized_line" >>"$T/$line_target"
  done <"$authorized_file"
  [ -s "$T/shut" ] || return 0
  change_pmxcfs cp "$T/shut" "$2"
  : >>"$T/stays"
  change_pmxcfs cp "$T/stays" "$authorized_file.new"
  change_pmxcfs mv -f "$authorized_file.new" "$authorized_file"
}
