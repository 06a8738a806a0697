# Records which files a guest has, so that its pending changes can be listed while it is stopped.
#
# /etc/pve/quorate/files/VMID has two lines, which host/client/guest-files.ts describes: a short header, and JSON. /etc/pve/quorate/volumes/VMID has
# the volumes of its disks (proxmox-guests/disks/volume-record.ts).

# Input: write VMID HEADER JSON | remove VMID | volumes VMID JSON.
verb_guestfiles() {
  check_fence
  while IFS=$TAB read -r files_action files_id files_header files_json; do
    case $files_id in '' | *[!0-9]*) refuse input 'invalid VMID' ;; esac
    case $files_action in
    write) write_cluster_record "files/$files_id" "$files_header$NL$files_json" ;;
    volumes) write_cluster_record "volumes/$files_id" "$files_header" ;;
    *) timeout -k 2 $((30 * timeout_factor)) rm -f "$R/etc/pve/quorate/files/$files_id" </dev/null ;;
    esac || refuse pmxcfs 'cannot write to /etc/pve'
  done
  record guestfiles
}
