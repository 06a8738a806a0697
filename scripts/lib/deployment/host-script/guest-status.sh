# Whether a guest exists, and how far its creation has got.

# $1 VMID. One record: what is written down of it, the node that has it, the name that it has there, its lock, and how making it here has ended. None from a node
# that sees no guests.
show_guest() {
  check_pmxcfs_mounted 2>/dev/null || return 0
  find_guest_by_vmid "$1"
  guest_note=- guest_called=-
  { read -r guest_note guest_called <"$R/etc/pve/quorate/guests/$1"; } 2>/dev/null
  read_creation_status "$1"
  record guest "$1" "${guest_note:--}" "${guest_called:--}" "$guest_has" "$guest_kind" "$guest_name" "$guest_lock" "$making"
}

# Of all that are written down those that are on this node, and that nobody asks for: the lab may have them no more.
show_unqueried_guests() {
  set +f
  for noted in "$R/etc/pve/quorate/guests/"*; do
    set -f
    noted_id=${noted##*/}
    case $noted_id in *[!0-9]*) continue ;; esac
    ! has_line "guest$TAB$noted_id" "$NL$input$NL" || continue
    find_guest_by_vmid "$noted_id"
    [ -z "$guest_at" ] || ! is_local_guest "$guest_at" || show_guest "$noted_id"
  done
  set -f
}

# $1 VMID: sets making to none, running, broken, or the exit code with which it ended.
read_creation_status() {
  making=none making_since=0
  [ -f "$S/making/$1" ] || return 0
  IFS=' ' read -r making making_since <"$S/making/$1"
  [ "$making" = begun ] || return 0
  making=running
  flock -n "$S/making/$1.lock" true || return 0
  # It may have ended just now; and on a busy machine it takes a while until it begins, and nothing is seen of it meanwhile.
  IFS=' ' read -r making making_since <"$S/making/$1"
  [ "$making" = begun ] || return 0
  read_uptime
  if [ "$up_seconds" -ge "$making_since" ] && [ $((up_seconds - making_since)) -lt 60 ]; then making=running; else making=broken; fi
}
