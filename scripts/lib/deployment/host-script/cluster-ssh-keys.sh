# SSH access during and after a join, and its removal.

# root's authorized_keys is a link into /etc/pve, whose content a join replaces, and which is not there while pmxcfs is down. sshd reads
# authorized_keys2 as well, which is on disk. Input: key, then the public key in base64, of each that the deployer has.
cluster_enter() {
  enter_files=$(sshd -T -C user=root,host=localhost,addr=127.0.0.1 2>/dev/null | sed -n 's/^authorizedkeysfile //p')
  enter_line='' enter_tree=$(readlink -f "$R/etc/pve")
  while IFS=$TAB read -r _ enter_key; do
    for enter_file in ${enter_files:-.ssh/authorized_keys}; do
      find_authorized_key "$enter_file" "$enter_key" || continue
      case $(readlink -f "$found_in") in
      "$enter_tree"/*) enter_line=$found_line ;;
      *)
        record enters "$enter_file"
        return 0
        ;;
      esac
    done
  done
  # By another way than a file that the cluster replaces.
  if [ -z "$enter_line" ]; then
    record enters elsewhere
    return 0
  fi
  case " $enter_files " in
  *' .ssh/authorized_keys2 '* | *' %h/.ssh/authorized_keys2 '*) ;;
  *) refuse way "sshd does not read /root/.ssh/authorized_keys2, where the key would outlast a join: add .ssh/authorized_keys2 to AuthorizedKeysFile in /etc/ssh/sshd_config, and reload ssh" ;;
  esac
  enter_own=$R/root/.ssh/authorized_keys2
  { [ ! -f "$enter_own" ] || cat "$enter_own"; printf '%s\n' "$enter_line"; } | write_atomically "$enter_own" ||
    refuse state 'cannot write /root/.ssh/authorized_keys2'
  record enters .ssh/authorized_keys2
}

# $1 file as sshd names it, $2 key: sets found_in and found_line.
find_authorized_key() {
  case $1 in /*) found_in=$R$1 ;; %h/*) found_in=$R/root/${1#%h/} ;; *) found_in=$R/root/$1 ;; esac
  [ -f "$found_in" ] || return 1
  while IFS= read -r found_line || [ -n "$found_line" ]; do
    case " $found_line " in *" $2 "*) return 0 ;; esac
  done <"$found_in"
  return 1
}

# The joining node comes to the other one as root, by a key that pvecm makes where there is none. Shows its public half.
cluster_key() {
  ensure_temp_dir
  if [ ! -f "$R/root/.ssh/id_rsa.pub" ]; then
    { mkdir -p "$R/root/.ssh" && ssh-keygen -q -t rsa -b 4096 -N '' -f "$R/root/.ssh/id_rsa" >"$T/err" 2>&1 </dev/null; } ||
      refuse key "ssh-keygen makes no key for root: $(print_excerpt "$T/err")"
  fi
  record key "$(base64 -w0 <"$R/root/.ssh/id_rsa.pub")"
}

# Input: let, then base64 of a line. On the node that it comes to; afterwards the cluster itself keeps the keys of all its nodes there.
cluster_let() {
  IFS=$TAB read -r _ let_line
  let_line=$(printf '%s' "$let_line" | base64 -d)
  let_file=$R/root/.ssh/authorized_keys
  [ ! -f "$let_file" ] || ! grep -qxF -e "$let_line" "$let_file" || return 0
  # Somebody's last line may have no end.
  [ ! -s "$let_file" ] || [ -z "$(tail -c 1 "$let_file")" ] || let_line=$NL$let_line
  printf '%s\n' "$let_line" >>"$let_file" || refuse state 'cannot write /root/.ssh/authorized_keys'
}

# Input: known, then an address, a kind of key and the key: by what the joining node knows the other one, for as long as it joins. Without input
# it forgets them.
cluster_known() {
  known_file=$R/root/.ssh/known_hosts
  ensure_temp_dir
  [ ! -f "$known_file" ] || grep -v ' quorate-join$' "$known_file" >"$T/known"
  while IFS=$TAB read -r _ known_address known_kind known_key; do
    printf '%s %s %s quorate-join\n' "$known_address" "$known_kind" "$known_key"
  done >>"$T/known"
  { mkdir -p "$R/root/.ssh" && write_atomically "$known_file" <"$T/known"; } || refuse state 'cannot write /root/.ssh/known_hosts'
}

# On a member. Input: server NAME; own KEY, for each key of the deployer; key KEY, root's key on that server. Removes that server's access to the cluster.
cluster_revoke() {
  ensure_temp_dir
  IFS=$TAB read -r _ revoke_name
  rescue_keys='' shut_keys=''
  while IFS=$TAB read -r revoke_what revoke_key; do
    case $revoke_what in own) rescue_keys="$rescue_keys $revoke_key " ;; key) shut_keys=$revoke_key ;; esac
  done
  mkdir -p "$S/adopted" || refuse state 'cannot write in /var/lib/quorate'
  revoke_node_key "$revoke_name" "$S/adopted/authorized_keys.$revoke_name"
}

# Removes the key by which root of the server $1 logs in to all others, and keeps it in the file $2. That is the key in shut_keys, and any with that server's
# name. The deployer's keys, in rescue_keys, stay whatever they are called.
revoke_node_key() {
  shut_file=$R/etc/pve/priv/authorized_keys
  [ -f "$shut_file" ] || return 0
  : >"$T/shut"
  while IFS= read -r shut_line || [ -n "$shut_line" ]; do
    shut_to=stays
    case "$shut_line " in *" root@$1 " | *" ${shut_keys:-root@$1} "*) shut_to=shut ;; esac
    for shut_key in $rescue_keys; do
      case " $shut_line " in *" $shut_key "*) shut_to=stays ;; esac
    done
    printf '%s\n' "$shut_line" >>"$T/$shut_to"
  done <"$shut_file"
  [ -s "$T/shut" ] || return 0
  change_pmxcfs cp "$T/shut" "$2"
  : >>"$T/stays"
  change_pmxcfs cp "$T/stays" "$shut_file.new"
  change_pmxcfs mv -f "$shut_file.new" "$shut_file"
}
