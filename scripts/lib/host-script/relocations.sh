# Records the migrations and renames that a run has begun. They are not rolled back, so the nodes' manifests may not show them if the run fails.
#
# /etc/pve/quorate/relocations/VMID has one line: "move" or "stay", then the names that runs have given the guest, with commas, or "-", then the
# slot of a cloud-init drive that is ejected for the migration, if any.

# Input: begun VMID move|stay NAMES [SLOT] | finished VMID.
verb_relocations() {
  check_fence
  while IFS=$TAB read -r relocation_state relocation_id relocation_kind relocation_names relocation_slot; do
    case $relocation_id in '' | *[!0-9]*) refuse input 'invalid VMID' ;; esac
    case $relocation_state in
    begun) write_cluster_record "relocations/$relocation_id" "$relocation_kind $relocation_names${relocation_slot:+ $relocation_slot}" ;;
    *) timeout -k 2 $((30 * timeout_factor)) rm -f "$R/etc/pve/quorate/relocations/$relocation_id" </dev/null ;;
    esac || refuse pmxcfs 'cannot write to /etc/pve'
  done
  record relocations
}
