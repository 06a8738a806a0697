# The lease on this host, and the fencing token that keeps out a deployer whose lease has expired.

read_fence() {
  fence_number=0
  fence_token=-
  [ -f "$S/fence" ] || return 0
  if IFS=' ' read -r fence_number fence_token <"$S/fence" && is_number "$fence_number" && [ -n "$fence_token" ]; then return 0; fi
  # A corrupt fence file must not admit an earlier run. Every generation's name starts with the fence number of its run, so the highest of those is used.
  fence_number=0
  fence_token=-
  list_generations
  for each in $generations; do
    each=${each%%-*}
    each=${each#"${each%%[!0]*}"}
    if is_number "$each" && [ "$each" -gt "$fence_number" ]; then fence_number=$each; fi
  done
}

# Reads the first input line of every verb that writes: fence NUMBER TOKEN. Both values must match the current fence.
check_fence() {
  IFS= read -r line || refuse input 'the call has no fencing token'
  IFS=$TAB
  # shellcheck disable=SC2086
  set -- $line
  unset IFS
  [ "${1-}" = fence ] || refuse input 'the fencing token must come first'
  read_fence
  [ "$fence_number $fence_token" = "${2-} ${3-}" ] ||
    refuse fenced "another run has taken over: the fencing token on this host is $fence_number, but this run has ${2-nothing}"
}

# Input: raise NUMBER TOKEN.
verb_fence() {
  IFS=$TAB read -r _ raise_number raise_token
  ensure_state_dir
  lock
  refuse_if_held "$raise_token"
  write_state_format
  repair_state_files
  read_fence
  if [ "$raise_number" -gt "$fence_number" ] || { [ "$raise_number" = "$fence_number" ] && [ "$raise_token" = "$fence_token" ]; }; then
    write_line_atomically "$S/fence" "$raise_number $raise_token" || refuse state 'cannot write the fencing token'
  else
    refuse fenced "another run has taken over: the fencing token on this host is $fence_number, but this run requested $raise_number"
  fi
  unlock
  record fence "$raise_number"
}

read_lease() {
  lease_token=-
  lease_left=0
  [ -f "$S/lease" ] || return 0
  IFS=' ' read -r lease_token lease_until lease_boot lease_owner lease_run <"$S/lease"
  read_boot_id
  read_uptime
  [ "$lease_boot" != "$boot_id" ] || ! is_number "$lease_until" || lease_left=$((lease_until - up_seconds))
  [ "$lease_left" -gt 0 ] || lease_left=0
}

# $1 the caller's token. A deployer may stall between the leases of two nodes, and must not take over from a run that has acquired the first lease since.
refuse_if_held() {
  read_lease
  if [ "$lease_left" -gt 0 ] && [ "$lease_token" != "$1" ]; then
    record held "$lease_left" "$lease_owner" "$lease_run"
    refuse held 'another run holds the lease'
  fi
}

# $1 take, renew or drop. Input: lease SECONDS TOKEN OWNER RUN.
verb_lease() {
  IFS=$TAB read -r _ want_seconds want_token want_owner want_run
  ensure_state_dir
  lock
  read_lease
  case $1 in
  take)
    refuse_if_held "$want_token"
    find_longest_timer
    if [ "$longest" -gt 0 ] && [ "$lease_token" != "$want_token" ]; then
      record pending "$longest"
      refuse pending "a rollback timer may still fire in $longest s"
    fi
    ;;
  *) [ "$lease_token" = "$want_token" ] || refuse fenced 'another run holds the lease now' ;;
  esac
  # The write is atomic but not synced, because a lease from an earlier boot is void anyway.
  if [ "$1" = drop ]; then
    rm -f "$S/lease"
  else
    read_boot_id
    read_uptime
    lease_line="$want_token $((up_seconds + want_seconds)) $boot_id $want_owner $want_run"
    # A step may have filled the disk. A renewal in place needs no new block, so the run can still roll that step back and go on.
    { printf '%s\n' "$lease_line" >"$S/lease.tmp" && mv -fT "$S/lease.tmp" "$S/lease"; } || { [ "$1" = renew ] && printf '%s\n' "$lease_line" 1<>"$S/lease"; }
  fi || refuse state 'cannot change the lease'
  unlock
  read_fence
  record fence "$fence_number"
}
