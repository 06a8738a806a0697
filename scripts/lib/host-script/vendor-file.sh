# Writes the cloud-init vendor files of VMs on a Proxmox VE node. A VM does not start on a node that lacks its file, so none is ever removed.

# Input, for each VM:
#   new VMID VOLUME TEXT    the VM is about to be created; TEXT is in base64
#   known VMID VOLUME TEXT  the VM may exist; the file is written only if the VM refers to it and this node lacks it
verb_vendor() {
  check_fence
  ensure_temp_dir
  while IFS=$TAB read -r vendor_kind vendor_id vendor_volume vendor_text; do
    case $vendor_id in '' | *[!0-9]*) refuse input 'invalid VMID' ;; esac
    if [ "$vendor_kind" = known ]; then
      find_guest_by_vmid "$vendor_id"
      { [ -n "$guest_at" ] && grep -qF -e "vendor=$vendor_volume" "$guest_at"; } || continue
      if find_storage_folder "${vendor_volume%%:*}" snippets && [ -f "$storage_folder/${vendor_volume#*/}" ]; then continue; fi
    fi
    write_vendor_file 2>"$T/err" </dev/null || refuse guests "cannot write $vendor_volume: $(print_excerpt "$T/err")"
    record written
  done
  record vendor
}

write_vendor_file() {
  vendor_path=$(run_pve 30 pvesm path "$vendor_volume") || return
  [ "$vendor_kind" = new ] || [ ! -f "$vendor_path" ] || return 0
  # Nodes that share the storage write at the same time.
  (umask 022 && mkdir -p "${vendor_path%/*}") && vendor_temp=$(mktemp "${vendor_path%/*}/.quorate.XXXXXX") || return
  printf '%s' "$vendor_text" | base64 -d >"$vendor_temp" && sync "$vendor_temp" && mv -f "$vendor_temp" "$vendor_path" && return
  rm -f "$vendor_temp"
  return 1
}
