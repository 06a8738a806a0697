# The key files of storages in the nodes' own Ceph cluster. As with "pvesm add", they are copied from the admin keyring, which never leaves the node.

# $1 a storage.cfg, which may be missing. Prints the name of the key file of each Ceph storage that has no external monitors.
list_local_ceph_keys() {
  [ ! -f "$1" ] || awk '
    function end_section() { if (name != "") print name; name = "" }
    /^[a-z0-9]+:/ { end_section() }
    $1 == "rbd:" && $2 ~ /^[A-Za-z][A-Za-z0-9._-]*$/ { name = $2 ".keyring" }
    $1 == "cephfs:" && $2 ~ /^[A-Za-z][A-Za-z0-9._-]*$/ { name = $2 ".secret" }
    $1 == "monhost" { name = "" }
    END { end_section() }' "$1"
}

# $1 the new storage.cfg, before it is written. Existing key files are kept. A cluster without an admin keyring does not use authentication.
create_ceph_keys() {
  ceph_admin=$R/etc/pve/priv/ceph.client.admin.keyring
  [ -f "$ceph_admin" ] || return 0
  list_local_ceph_keys "$1" | while IFS= read -r ceph_key; do
    ceph_key_file=$R/etc/pve/priv/ceph/$ceph_key
    if [ -e "$ceph_key_file" ] || list_local_ceph_keys "$R/etc/pve/storage.cfg" | grep -qxF -e "$ceph_key"; then continue; fi
    create_folder "${ceph_key_file%/*}" && append_journal "ceph-key $ceph_key" || exit 1
    (umask 077 && print_ceph_key "$ceph_key" >"$ceph_key_file.new") && mv -fT "$ceph_key_file.new" "$ceph_key_file" && continue
    rm -f "$ceph_key_file.new" 2>/dev/null
    exit 1
  done
}

# $1 the name of a key file. RBD takes a keyring, and CephFS only the key.
print_ceph_key() {
  case $1 in
  *.keyring) cat "$ceph_admin" ;;
  *) sed -n '/^[[:space:]]*\[client\.admin\]/,/^[[:space:]]*\[/s/^[[:space:]]*key[[:space:]]*=[[:space:]]*//p' "$ceph_admin" | grep . || {
    printf 'the admin keyring has no key for client.admin\n' >&2
    return 1
  } ;;
  esac
}

# $1 the folder of a generation that was rolled back. Removes the key files that it created, unless their storage still exists.
remove_created_ceph_keys() {
  [ -f "$1/journal" ] || return 0
  while IFS=' ' read -r ceph_word ceph_key; do
    [ "$ceph_word" = ceph-key ] || continue
    check_pmxcfs_mounted || return 1
    list_local_ceph_keys "$R/etc/pve/storage.cfg" | grep -qxF -e "$ceph_key" ||
      rm -f "$R/etc/pve/priv/ceph/$ceph_key" || return 1
  done <"$1/journal"
}

# Does the same for the confirmed generations that the current one rolls back.
remove_undone_ceph_keys() {
  while IFS=$TAB read -r ceph_kind ceph_generation; do
    [ "$ceph_kind" != undoes ] || remove_created_ceph_keys "$S/generations/$ceph_generation" || return 1
  done <"$G/plan"
}
