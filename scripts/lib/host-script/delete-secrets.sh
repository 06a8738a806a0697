# Deletes the secrets on a node that has left the cluster or the lab.

# Input: stays, if the node has only left the cluster, and still needs its own keys and saved files;
# member, if a remaining node is known to be in the cluster without this one; held HASH, for each corosync key and backup key that it has; secret PATH,
# for each file in which the lab has a secret. The saved corosync keys and the generations go last, because the next run takes them as the sign that this one
# did not finish.
cluster_forget() {
  ensure_temp_dir
  is_staying=no has_member=no held_hashes=$NL secret_paths=$NL
  while IFS=$TAB read -r forget_what forget_value; do
    case $forget_what in
    stays) is_staying=yes ;;
    member) has_member=yes ;;
    held) held_hashes=$held_hashes$forget_value$NL ;;
    secret) secret_paths=$secret_paths$forget_value$NL ;;
    esac
  done

  lock
  [ -e "$R/etc/corosync/corosync.conf" ] || delete_cluster_secrets
  [ "$is_staying" = yes ] || delete_node_secrets
  sync -f "$S"
  unlock
}

delete_node_secrets() {
  delete_secrets vpn "$S/keys"
  is_zerotier_used || delete_secrets vpn "$R/var/lib/zerotier-one/identity.secret" "$R/var/lib/zerotier-one/identity.public"
  delete_secrets certificates "$S/acme"
  delete_secrets copies "$R/run/quorate-state" "$S/generations"
}

# $1 what the paths contain, for the report. Paths that do not exist are skipped.
delete_secrets() {
  deleted_kind=$1
  shift
  for deleted_path; do
    [ -e "$deleted_path" ] || continue
    rm -rf "$deleted_path" 2>"$T/err" || refuse state "cannot delete ${deleted_path#"$R"}: $(print_excerpt "$T/err")"
    record deleted "$deleted_kind"
  done
}

# Whether the host is in a ZeroTier network that is not the lab's, or is the controller of one.
is_zerotier_used() {
  find "$R/var/lib/zerotier-one/networks.d" "$R/var/lib/zerotier-one/controller.d" -type f ! -name '*.local.conf' 2>/dev/null | grep -q .
}

# $1 file. Whether a remaining node has the same key.
is_held_key() {
  hash_file "$1" && has_line "$content" "$held_hashes"
}

# A saved configuration with another corosync key belongs to another cluster, and may be its only copy.
delete_cluster_secrets() {
  ! is_held_key "$R/etc/corosync/authkey" || delete_secrets cluster "$R/etc/corosync/qdevice/net/nssdb" "$R/etc/corosync/authkey"

  set +f
  set -- "$S"/adopted/left-cluster.*
  set -f
  for left_folder; do
    [ -d "$left_folder" ] || continue
    if [ "$has_member" = yes ] && { [ ! -f "$left_folder/authkey" ] || is_held_key "$left_folder/authkey"; }; then
      delete_other_copies "$left_folder"
      delete_saved_cluster "$left_folder"
    else
      record kept "${left_folder#"$R"}"
    fi
  done

  [ "$has_member" = yes ] || return 0
  for left_folder; do
    is_held_key "$left_folder/authkey" || continue
    sync -f "$S"
    delete_secrets cluster "$left_folder/authkey"
    find "$left_folder" -depth -type d -empty -delete
  done
}

# $1 folder. Writes the paths of its files to $T/saved.
list_saved_files() {
  find "$1" -type f >"$T/saved" || refuse state "cannot list ${1#"$R"}"
}

# $1 a folder of cluster_leave. Backup keys that the cluster does not have stay, because a backup may need them.
delete_saved_cluster() {
  list_saved_files "$1"
  while IFS= read -r saved_file; do
    case $saved_file in
    "$1/authkey") ;;
    *.enc) if is_held_key "$saved_file"; then delete_secrets cluster "$saved_file"; else record kept "${saved_file#"$R"}"; fi ;;
    *) delete_secrets cluster "$saved_file" ;;
    esac
  done <"$T/saved"
  find "$1" -depth -type d -empty -delete
}

# $1 a folder of cluster_leave. Deletes the cluster's secrets from the places to which Proxmox VE and quorate have copied them.
delete_other_copies() {
  cluster_hashes=$NL
  [ ! -d "$1/pve/priv" ] || cluster_hashes=$NL$(find "$1/pve/priv" -type f -exec sha256sum {} + | cut -c 1-64)$NL
  delete_secrets cluster "$R/etc/corosync/qdevice/net/nssdb"

  set +f
  set -- "$R"/etc/ceph/*.keyring
  set -f
  for keyring; do delete_if_cluster_secret "$keyring" -; done

  set +f
  set -- "$S"/adopted/before-join.*
  set -f
  for joined_folder; do [ ! -d "$joined_folder" ] || delete_secrets_before_join "$joined_folder"; done

  delete_secrets_in_generations

  [ -f "$S/adopted/list" ] || return 0
  while IFS=$TAB read -r archived_name archived_path; do
    delete_saved_version "$S/adopted/$archived_name" "$archived_path"
  done <"$S/adopted/list"
}

# A generation has the old and the new version of each file in its plan.
delete_secrets_in_generations() {
  set +f
  set -- "$S"/generations/*/plan
  set -f
  for saved_plan; do
    [ -f "$saved_plan" ] || continue
    while IFS=$TAB read -r planned_kind planned_index _ planned_path _; do
      [ "$planned_kind" = file ] || continue
      case $planned_path in /etc/pve/* | /etc/ceph/* | /etc/corosync/*) ;; *) continue ;; esac
      for version in "new/$planned_index" "old/$planned_index" "old/$planned_index.edited" "old/$planned_index.back"; do
        delete_saved_version "${saved_plan%/*}/$version" "$planned_path"
      done
    done <"$saved_plan"
  done
}

# $1 file, $2 the path of which it is a version. An earlier password may still be valid, so the content does not matter.
delete_saved_version() {
  case $2 in /etc/pve/priv/* | /etc/pve/domains.cfg) secret_paths=$secret_paths$2$NL ;; esac
  delete_if_cluster_secret "$1" "$2"
}

# $1 a folder of cluster_save. The settings that the node did not bring into the cluster stay. "pvecm add" has dumped the same files, with their secrets.
delete_secrets_before_join() {
  dump_folder=$R/var/lib/pve-cluster/backup
  : >"$T/joined"
  [ ! -d "$dump_folder" ] || find "$dump_folder" -name 'config-*.sql.gz' -newer "$1" >"$T/joined"
  while IFS= read -r joined_file; do delete_secrets cluster "$joined_file"; done <"$T/joined"

  list_saved_files "$1"
  while IFS= read -r joined_file; do delete_if_cluster_secret "$joined_file" "/etc/pve${joined_file#"$1"}"; done <"$T/saved"
}

# $1 file, $2 the path that it was copied from.
delete_if_cluster_secret() {
  [ -f "$1" ] || return 0
  case $2 in
  *.enc) is_held_key "$1" || return 0 ;;
  *) has_line "$2" "$secret_paths" || { hash_file "$1" && has_line "$content" "$cluster_hashes"; } || return 0 ;;
  esac
  delete_secrets cluster "$1"
}
