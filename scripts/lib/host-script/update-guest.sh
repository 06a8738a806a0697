# Changes the options of guests on a Proxmox VE node. guest-config.sh explains the "key: value" views that are compared here.
#
# A guest's .conf must match what the guest runs with, and a key in [PENDING] ([pve:pending] for containers) replaces the main one at the next start. So options
# are set with qm(1) and pct(1), which know what can be hotplugged and what has to wait. Volumes, MAC addresses and other values that Proxmox VE adds are never
# written. Based on qemu-server 9.2.6 and pve-container 6.1.10.

# $1 old and $2 new view of f_path, $3 forth or back. Sets each key that differs to its new value, if the guest still has the old one. Lists the keys that
# another writer has changed in guest_conflicts. Fails with the error in $T/err if Proxmox VE rejects a change.
apply_guest_changes() {
  : >"$T/err"
  guest_conflicts=''
  # The changes are computed from this version of the file. With its digest, Proxmox VE rejects them if the file has changed since.
  guest_digest=
  ! find_guest_by_path "$f_path" || { guest_digest=$(sha1sum <"$guest_at") && guest_digest=${guest_digest%% *}; }
  # Without this check, an unreadable guest would look up to date.
  write_guest_views "$f_path" 2>"$T/err" || return 1
  # A guest that was destroyed has no options left to change.
  [ -n "$guest_at" ] || return 0
  guest_args=$(print_guest_changes "$1" "$2" 2>"$T/err") || return 1
  guest_conflicts=${guest_args%%"$NL"*}
  guest_args=${guest_args#"$guest_conflicts"}
  # After "|" come the other tasks: disks to grow ("rootfs=10G"), a container's reduced memory, mounts to stage, and replication jobs.
  guest_sizes=${guest_conflicts#*|}
  guest_conflicts=${guest_conflicts%%|*}
  is_local_guest "$guest_at" || :
  case $guest_tool in pct) guest_kind=lxc ;; *) guest_kind=qemu ;; esac
  [ "$3" = back ] || { check_no_disk_shrinks && check_memory_fits; } || return 1
  if must_unprotect_first "$2"; then
    if grep -q '^protection:' "$2"; then guest_word='--protection 0'; else guest_word='--delete protection'; fi
    # shellcheck disable=SC2086 # two words
    run_guest_command set config $guest_word --digest "$guest_digest" && ! is_protected "$guest_at" && apply_guest_changes "$@"
    return
  fi
  case " $guest_sizes" in *' outer='*)
    stage_outer_mounts && apply_guest_changes "$@"
    return
    ;;
  esac
  if [ -n "$guest_args" ]; then
    IFS=$NL
    # shellcheck disable=SC2086
    set -- $guest_args
    unset IFS
    for guest_word; do
      shift
      case $guest_word in --description=*) guest_word=$(printf '%s' "$guest_word" | tr '\001' '\n') ;; esac
      set -- "$@" "$guest_word"
    done
    pending_before=" $(print_pending_keys) "
    run_guest_command set config "$@" --digest "$guest_digest" || retry_cd_changes || {
      revert_pending "$@"
      return 1
    }
  fi
  for guest_size in $guest_sizes; do
    case $guest_size in
    memory=* | smaller=*) continue ;;
    copies=*)
      sync_replication_jobs "${guest_size#*=}" || return 1
      continue
      ;;
    esac
    grow_disk "${guest_size%%=*}" "${guest_size#*=}" || return 1
  done
  [ "$guest_tool" = pct ] || for guest_disk in $(print_outdated_pending_disks); do set_drive_again "$guest_disk" || return 1; done
  case $guest_tool:$guest_node:$guest_args in "pct:$own_node:"*"$NL--net"*) sync_container_mtu "$guest_id" "$guest_at" 2>"$T/err" ;; esac
}

# $1 old and $2 new view of f_path.
print_guest_changes() {
  awk -v "tool=$guest_tool" -v "storages=$R/etc/pve/storage.cfg" "$guest_changes" part=from "$1" part=to "$2" part=now "$T/guests/${f_path##*/}"
}

# $1 the new view. Proxmox VE refuses to change the mount points of a protected container, even in the call that turns protection off (LXC/Config.pm
# update_pct_config).
must_unprotect_first() {
  case $guest_tool:$guest_args in pct:*"$NL--mp"[0-9]* | pct:*"$NL--rootfs"* | pct:*"$NL--delete$NL"*mp[0-9]*) ;; *) return 1 ;; esac
  case $guest_args in *"$NL--protection$NL"* | *"$NL--delete$NL"*protection*) ;; *) return 1 ;; esac
  is_protected "$guest_at" && ! is_protected "$1"
}

# $1 a configuration or a view.
is_protected() { [ "$(sed -n '/^\[/q;s/^protection: *//p' "$1")" = 1 ]; }

# Whether pct or qm refused a change because the file had changed since it was read.
is_digest_error() {
  grep -q -e 'detected modified configuration' -e 'checksum mismatch' "$T/err"
}

# After a "set" that failed. qm opens the tray of a CD drive and changes the medium in separate calls (Blockdev.pm). A VM can close the tray in between, as its
# firmware does every few seconds while it finds nothing to boot. The change then stays pending, and all others have been applied. Fails for any other error.
retry_cd_changes() {
  cd_slots=$(print_closed_trays) || return 1
  for cd_slot in $cd_slots; do
    cd_tries=5
    until set_drive_again "$cd_slot"; do
      cd_tries=$((cd_tries - 1))
      [ "$cd_tries" -gt 0 ] && print_closed_trays >/dev/null || return 1
    done
  done
}

# Prints the drives in $T/err that could not be hotplugged. Fails unless a closed tray is the reason for each.
print_closed_trays() {
  awk -F: '/^[a-z0-9_-]+: hotplug problem/ { if (/Tray of device .* is not open/) { print $1; count++ } else has_other = 1 } END { exit has_other || !count }' "$T/err"
}

# The keys in the pending section of the file guest_at, on one line.
print_pending_keys() {
  awk '/^\[/ { is_pending = $0 ~ /^\[(PENDING|pve:pending)\]/ }
    is_pending && /^[a-z]/ { if ($1 == "delete:") { gsub(/[,;!]/, " ", $2); printf "%s ", $2 } else printf "%s ", substr($1, 1, length($1) - 1) }' "$guest_at"
}

# $1 … the arguments of a "set" that failed. A change that cannot be hotplugged stays pending, and would be applied at the next start. Keys in pending_before
# are left alone, and so are a VM's new disks, which a revert would detach.
revert_pending() {
  revert_keys=
  revert_words=$(printf '%s ' "$@" | tr ',=' '  ')
  for revert_key in $(print_pending_keys); do
    case $pending_before in *" $revert_key "*) continue ;; esac
    case $revert_key in scsi[0-9]* | virtio[0-9]* | sata[0-9] | ide[0-9] | tpmstate0) continue ;; esac
    case " $revert_words" in *" --$revert_key "* | *" --delete"*" $revert_key "*) revert_keys=$revert_keys,$revert_key ;; esac
  done
  [ -n "$revert_keys" ] || return 0
  ! is_digest_error || return 0
  revert_output=$(cat "$T/err")
  run_guest_command set config --revert "${revert_keys#,}"
  printf '%s\n' "$revert_output" >"$T/err"
}

# $1 a drive of a VM. Sets it to what it will be anyway. qm then reads its size from the storage (API2/Qemu.pm create_disks), and tries to hotplug it again.
set_drive_again() {
  write_guest_views "$f_path" 2>"$T/err" && run_guest_command set config "--$1" "$(sed -n "s/^$1: //p" "$T/guests/${f_path##*/}")"
}

# $1 the subcommand of pct and qm, $2 the API endpoint, then arguments. For a guest on another node it uses pvesh, which forwards the call.
run_guest_command() {
  guest_call=$1 guest_api=$2
  shift 2
  if [ "$guest_node" = "$own_node" ]; then
    [ "$guest_tool $guest_call" != 'qm resize' ] || guest_call='disk resize'
    # shellcheck disable=SC2086 # two words
    set -- "$guest_tool" $guest_call "$guest_id" "$@"
  else
    [ "$guest_call" != resize ] || set -- --disk "$1" --size "$2"
    set -- pvesh set "/nodes/$guest_node/$guest_kind/$guest_id/$guest_api" "$@"
  fi
  # Creating or growing a file system must not be interrupted.
  guest_limit=30
  case "$guest_api $*" in resize* | *' --mp'* | *' --scsi'* | *' --virtio'* | *' --sata'* | *' --ide'* | *' --tpmstate'*) guest_limit=900 ;; esac
  # Proxmox VE decodes its arguments according to the locale.
  case $* in *' --description='*) set -- env LC_ALL=C.UTF-8 "$@" ;; esac
  run_pve "$guest_limit" "$@" >"$T/guest.out" 2>"$T/err" </dev/null && report_pve_warnings "$guest_id" "$T/guest.out" "$T/err"
}

check_no_disk_shrinks() {
  case " $guest_sizes" in *' smaller='*) ;; *) return 0 ;; esac
  guest_size=${guest_sizes##*smaller=}
  echo "a disk of guest $guest_id is already ${guest_size%% *}, and disks cannot shrink: set that size in the lab" >"$T/err"
  return 1
}

# A container's lower memory limit applies at once, and processes that exceed it are killed. So its current use must fit in 90% of the new limit.
check_memory_fits() {
  case " $guest_sizes" in *' memory='*) ;; *) return 0 ;; esac
  guest_new_memory=${guest_sizes##*memory=}
  guest_new_memory=${guest_new_memory%% *}
  guest_used=$(run_pve 30 pvesh get "/nodes/$guest_node/lxc/$guest_id/status/current" --output-format json 2>"$T/err" </dev/null) || {
    printf 'the memory use of container %s is unknown: %s\n' "$guest_id" "$(print_excerpt "$T/err")" >"$T/unknown"
    mv "$T/unknown" "$T/err"
    return 1
  }
  guest_used=$(printf '%s' "$guest_used" | sed -n 's/.*"mem" *: *\([0-9]*\).*/\1/p')
  [ "${guest_used:-0}" -gt $((guest_new_memory * 943718)) ] || return 0
  echo "container $guest_id uses $((guest_used / 1048576)) MiB, but its new memory limit would be $guest_new_memory MiB: stop it first (pct shutdown $guest_id), and start it again afterwards" >"$T/err"
  return 1
}

# Prints the conflicting keys and, after "|", the other tasks in the first line. Then prints one line for each argument of "set".
# shellcheck disable=SC2016 # awk's own variables
guest_changes=$guest_properties$guest_nics$guest_nic_changes$guest_hardware_changes$guest_mount_changes$guest_option_changes'
{
  key = $0
  sub(/[ \t]*:.*/, "", key)
  text = $0
  sub(/^[^:]*:[ \t]*/, "", text)
  if (!(key in seen)) order[++count] = key
  seen[key]
  value[part, key] = text
  note_slot(part, key, text)
  if (part != "now") next
  if (key ~ /^net[0-9]+$/) { choose_nic(key, text); taken[key] }
  note_disk(key, text)
  note_mount(key, text)
}
function of(part, key) { return (part, key) in value ? "=" value[part, key] : "" }
function free(kind,  number) { while ((kind number + 0) in taken) number++; taken[kind number + 0]; return number + 0 }
function say(key, text) { if (!(key in planned)) planned_key[++planned_count] = key; planned[key] = text }
# A disk gets its backup flag and its size in two calls, so a rollback may find only the first one done.
function is_halfway(key,  size, flags) {
  size = of("to", key); flags = of("from", key)
  sub(/,.*/, "", size); sub(/^[^,]*/, "", flags)
  return key ~ /^(drive|mount)\// && size != "" && of("now", key) == size flags
}
function grow(disk, size) {
  if (mebibytes(size) > mebibytes(now_size)) sizes = sizes " " disk "=" size
  else if (mebibytes(size) < mebibytes(now_size)) sizes = sizes " smaller=" now_size
}
function remount(key, said,  folder, slot, storage, size) {
  size = said
  sub(/,.*/, "", size)
  for (folder in disk_at) if (mount_key(folder) == key) slot = disk_at[folder]
  if (slot != "") {
    now_size = property(current(slot), "size")
    grow(slot, size)
    if (property(current(slot), "backup") != property(said, "backup")) say(slot, with_property(current(slot), "backup", property(said, "backup")))
    return
  }
  folder = decode_percent(substr(key, 6))
  if (current("bind" substr(key, 6)) != "" && ("to", "bind" substr(key, 6)) in value) refuse_change("the container has a bind mount at " folder ", which a disk would hide: use another mount point")
  storage = ("to", "storage/" key) in value ? value["to", "storage/" key] : value["now", "rootfs"]
  sub(/:.*/, "", storage)
  add_mount(storage ":" mebibytes(size) / 1024 ",mp=" folder (property(said, "backup") == "" ? "" : ",backup=1"), "")
}
function has_tags(all, some,  tags, i) {
  for (i = split(some, tags, ";"); i > 0; i--) if (!index(";" all ";", ";" tags[i] ";")) return 0
  return 1
}
function is_same_tags(one, other) { return has_tags(one, other) && has_tags(other, one) }
# Proxmox VE removes duplicate tags. Depending on "tag-style" in datacenter.cfg, it also sorts them and writes them in lower case.
function adopt_tags(part,  text) {
  if (!((part, "tags") in value && ("now", "tags") in value)) return 0
  text = value[part, "tags"]
  if (!is_same_tags(value["now", "tags"], text) && !is_same_tags(value["now", "tags"], tolower(text))) return 0
  value["now", "tags"] = text
  return 1
}
END {
  if (!adopt_tags("to")) adopt_tags("from")
  for (i = 1; i <= count; i++) {
    key = order[i]
    if (key ~ /^(alias|card|mac|option)\//) continue
    if (of("from", key) == of("to", key) || of("now", key) == of("to", key)) continue
    is_going = of("to", key) == ""
    if (of("now", key) != of("from", key) && !is_halfway(key)) theirs = theirs " " key
    # Disks only grow and are never removed. One that the lab no longer lists stays as it is.
    else if (key == "disk") { now_size = value["now", key]; if (!is_going) grow(tool == "pct" ? "rootfs" : "scsi0", value["to", key]) }
    else if (key ~ /^mount\//) { if (!is_going) remount(key, value["to", key]) }
    else if (key == "copies") { text = value["to", key]; gsub(/ /, "~", text); sizes = sizes " copies=" text }
    else if (change_hardware(key, is_going)) continue
    else if (is_going) gone = gone "," key
    else {
      if (key == "memory" && tool == "pct" && value["to", key] + 0 < value["now", key] + 0) sizes = sizes " memory=" value["to", key]
      say(key, value["to", key])
    }
  }
  place_mounts()
  change_nics()
  change_options()
  # After a boolean option, a separate value that starts with "-" would be read as another option.
  for (i = 1; i <= planned_count; i++) { key = planned_key[i]; words = words "\n--" key (planned[key] ~ /^-/ || key == "description" ? "=" : "\n") planned[key] }
  print "theirs:" theirs "|" substr(sizes, 2) words (gone == "" ? "" : "\n--delete\n" substr(gone, 2))
}'

# Applies the current file of the plan, which is a guest's configuration.
update_guest() {
  journal_file_begin || return 1
  [ "$f_op" = put ] || return 0
  { sync "$G/journal" && apply_guest_changes "$G/old/$f_index" "$G/new/$f_index" forth; } || {
    # After a digest error the deployer repeats the step with the current configuration.
    ! is_digest_error || has_concurrent_write=yes
    return 1
  }
  [ "$guest_conflicts" = theirs: ] || refuse_concurrent_write "$f_path" staged
  case $guest_args in *"$NL--net"*) ! nics_need_restart "$G/old/$f_index" "$G/new/$f_index" || append_journal "nics $guest_id" ;; esac
  write_guest_views "$f_path"
  check_applied && sync_container_hosts "$G/old/$f_index" "$G/new/$f_index" || return 1
  show_pending_changes "$T/guests/${f_path##*/}.waits"
}

# Right after apply_guest_changes. Proxmox VE exits 0 for some changes that it did not apply, and a later comparison would blame another writer for them.
check_applied() {
  [ -n "$guest_at" ] || return 0
  guest_args=$(print_guest_changes "$G/old/$f_index" "$G/new/$f_index") || return 1
  [ "$guest_args" != 'theirs:|' ] || return 0
  applied_output=$(tail -n 2 "$T/err")
  # pvesh forwards a call in the C locale (pve-common, run_command).
  if [ "$guest_args" = 'theirs: description|' ] && [ "$guest_node" != "$own_node" ] && grep -q '^description: .*%[89A-F]' "$G/new/$f_index"; then
    echo "the notes of guest $guest_id are garbled, because Proxmox VE forwards only ASCII to $guest_node: migrate it back to $own_node, or set its node to $guest_node in the lab" >"$T/err"
    return 1
  fi
  # People keep passwords in notes.
  printf '%s reported success, but guest %s does not have the new setting (%s): %s\n' "$guest_tool" "$guest_id" \
    "$(printf '%s' "${guest_args#theirs:}" | sed 's/^--description=.*/--description/' | tr '|\n' '  ' | sed 's/^ *//;s/ *$//')" "${applied_output:-it printed no error}" >"$T/err"
  return 1
}

# Rolls update_guest back. Values that another writer has set since then stay.
restore_guest() {
  [ "$f_op" = put ] && [ -f "$G/old/$f_index" ] || return 0
  # restore_pmxcfs_files would take the record of a warning for a file that was not restored.
  apply_guest_changes "$G/new/$f_index" "$G/old/$f_index" back >/dev/null || return 1
  # A container that cannot write its /etc/hosts must not keep the rollback from finishing.
  sync_container_hosts "$G/new/$f_index" "$G/old/$f_index" || :
}

# Used for timeouts, because each guest takes a second or more.
count_planned_guests() {
  find_plan
  grep -c "^file${TAB}[0-9]*${TAB}put${TAB}/etc/pve/nodes/[^/]*/[lq][^/]*/[0-9]*\.conf${TAB}" "$plan_file"
}
