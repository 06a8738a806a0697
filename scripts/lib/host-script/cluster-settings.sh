# What a node keeps of its /etc/pve when it joins or leaves a cluster. Passwords and keys of storages never leave the node.

# $1 folder: copies /etc/pve there, without its status files and links.
copy_pve_files() {
  mkdir -p "$1" && (cd "$R/etc/pve" && find . -type f ! -name '.*' -exec cp --parents -t "$1" {} +) && sync -f "$1"
}

# Before a join: saves /etc/pve. Input: carry ID SECTION, with the section in base64, for each storage that the node adds to the cluster. $S/joining exists
# until the join is finished or undone.
cluster_save() {
  ensure_temp_dir
  read_fence
  # shellcheck disable=SC2154 # set by read_fence
  save_to=$S/adopted/before-join.$fence_number
  { copy_pve_files "$save_to" && rm -rf "$S/joining" && mkdir -p "$S/joining/storages"; } 2>"$T/err" ||
    refuse state "cannot save /etc/pve before joining the cluster: $(print_excerpt "$T/err")"
  while IFS=$TAB read -r _ save_id save_section; do
    case $save_id in '' | .* | *[!A-Za-z0-9._-]*) refuse input 'invalid storage ID' ;; esac
    printf '%s' "$save_section" | base64 -d | write_atomically "$S/joining/storages/$save_id" || refuse state "cannot record the storage $save_id in /var/lib/quorate"
  done
  write_line_atomically "$S/joining/saved" "$save_to" || refuse state 'cannot write to /var/lib/quorate'
}

# After a join: adds the node's storages to the cluster, unless their IDs are in use by now. It is idempotent.
merge_saved_storages() {
  [ -f "$S/joining/saved" ] || return 0
  ensure_temp_dir
  IFS= read -r carry_from <"$S/joining/saved"
  set +f
  set -- "$S"/joining/storages/*
  set -f
  if [ -f "$1" ] && [ -f "$R/etc/pve/corosync.conf" ]; then
    open_storage_config
    for carry_file; do
      ! has_storage "${carry_file##*/}" || continue
      copy_credentials "$carry_from" "${carry_file##*/}"
      append_storage "$carry_file"
    done
    close_storage_config
  fi
  keep_saved_backup_keys "$carry_from"
  rm -rf "$S/joining"
}

# $1 a saved /etc/pve. Keeps each of its backup keys that the cluster does not have under the same name.
keep_saved_backup_keys() {
  set +f
  set -- "$1"/priv/storage/*.enc
  set -f
  for saved_key; do
    cmp -s "$saved_key" "$R/etc/pve/priv/storage/${saved_key##*/}" || keep_backup_key "$saved_key" 2>"$T/err" ||
      refuse pmxcfs "cannot copy the backup key $saved_key: $(print_excerpt "$T/err")"
  done
}

# Locks storage.cfg, and copies it for has_storage and append_storage.
open_storage_config() {
  require_cfs_lock /etc/pve/storage.cfg
  { [ ! -f "$R/etc/pve/storage.cfg" ] || cat "$R/etc/pve/storage.cfg"; } >"$T/storage.cfg" || refuse pmxcfs 'cannot read /etc/pve/storage.cfg'
}

has_storage() { list_storage_ids "$T/storage.cfg" | grep -qxF -e "$1"; }

# $1 a file with one section.
append_storage() { { echo && cat "$1" && echo; } >>"$T/storage.cfg"; }

close_storage_config() {
  change_pmxcfs cp "$T/storage.cfg" "$R/etc/pve/storage.cfg.new"
  change_pmxcfs mv -f "$R/etc/pve/storage.cfg.new" "$R/etc/pve/storage.cfg"
  release_cfs_lock
}

# $1 a storage.cfg.
list_storage_ids() {
  sed -n 's/^[a-z0-9]*:[[:space:]]*\([^[:space:]]*\).*/\1/p' "$1"
}

# $1 a saved /etc/pve, $2 the ID of a storage.
copy_credentials() {
  for credential in "storage/$2.pw" "storage/$2.enc" "storage/$2.master.pem" "ceph/$2.keyring" "ceph/$2.secret" "ceph/$2.conf"; do
    { [ -f "$1/priv/$credential" ] && [ ! -e "$R/etc/pve/priv/$credential" ]; } || continue
    change_pmxcfs mkdir -p "$R/etc/pve/priv/${credential%/*}"
    change_pmxcfs cp "$1/priv/$credential" "$R/etc/pve/priv/$credential"
  done
}

# After a failed join: restores the node's own /etc/pve.
restore_before_join() {
  [ -f "$S/joining/saved" ] || return 0
  IFS= read -r restore_from <"$S/joining/saved"
  change_pmxcfs cp -R "$restore_from/." "$R/etc/pve/"
  rm -rf "$S/joining"
}

# $1 the cluster's saved /etc/pve, $2 this node, which has left, $3 all nodes, separated by commas. Restores this node's storages and all SSH keys except those
# of cluster nodes. A shared storage that other nodes use is left out, because two clusters would overwrite each other's disks there.
# The storages' passwords and keys stay with the cluster.
restore_after_leave() {
  if [ -f "$1/storage.cfg" ]; then
    awk -v "node=$2" '
      function end_section() {
        is_own = nodes == node || (!is_shared && (nodes == "" || index("," nodes ",", "," node ",") > 0))
        if (text != "" && is_own) print text
        text = nodes = ""
      }
      /^[a-z0-9]+:/ { end_section(); is_shared = $1 ~ /^(iscsi|nfs|cifs|rbd|cephfs|iscsidirect|zfs|drbd|pbs):$/ }
      $1 == "shared" && $2 != "0" { is_shared = 1 }
      $1 == "nodes" { nodes = $2; next }
      NF > 0 && !/^#/ { text = text $0 "\n" }
      END { end_section() }' "$1/storage.cfg" >"$T/storage.cfg" || refuse state "cannot read $1/storage.cfg"
    change_pmxcfs cp "$T/storage.cfg" "$R/etc/pve/storage.cfg"
  fi
  [ -f "$1/priv/authorized_keys" ] || return 0
  awk -v "nodes=,$3," '!($NF ~ /^root@/ && index(nodes, "," substr($NF, 6) ",") > 0)' "$1/priv/authorized_keys" >"$T/keys"
  change_pmxcfs mkdir -p "$R/etc/pve/priv"
  change_pmxcfs cp "$T/keys" "$R/etc/pve/priv/authorized_keys"
}
