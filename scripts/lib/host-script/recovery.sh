# Supports the recovery of lost guests.
#
# /etc/pve/quorate/recovery/VMID says how far a guest's recovery has got. It has one line of JSON, which hosts/client/recovery.ts describes.
# /etc/pve/quorate/destroyed/VMID is the same for its destruction; see hosts/client/destructions.ts.

# Input: guest VMID JSON | destruction VMID JSON.
verb_recovery() {
  check_fence
  while IFS=$TAB read -r recovery_kind recovery_id recovery_line; do
    case $recovery_kind in destruction) recovery_folder=destroyed ;; *) recovery_folder=recovery ;; esac
    case $recovery_id in '' | *[!0-9]*) refuse input 'invalid VMID' ;; esac
    write_cluster_record "$recovery_folder/$recovery_id" "$recovery_line" || refuse pmxcfs 'cannot write to /etc/pve'
  done
  record recovered
}

# $1 pct or qm, $2 VMID. Gives a restored guest the lab's settings before its first start. Input:
#   set LINE …  the settings
#   set LINE …  the NICs of the backup that the lab has moved to another network
verb_configure() {
  check_fence
  ensure_temp_dir
  # shellcheck disable=SC2034 # for apply_settings
  create_tool=$1 create_id=$2 creation_files=$T/restored
  IFS= read -r configure_line
  cat >"$creation_files.earlier"
  { printf '%s\n' "$configure_line" >"$creation_files.plan" && with_fields "$configure_line" apply_settings; } >"$T/configure" 2>&1 </dev/null ||
    refuse guests "guest $2 cannot get the settings of the lab: $(print_excerpt "$T/configure")"
  record configured
}
