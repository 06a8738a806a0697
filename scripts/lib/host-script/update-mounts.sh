# Gives a container's new mount points their numbers, for update-guest.sh. renderers/shared/guests/nested-mounts.ts has the rules of Proxmox VE, and
# proxmox/guests/mount-problems.ts predicts the refusal.
#
# A new mount that contains an existing one would hide it in the running container. So it is first added below staging_folder. Proxmox VE keeps the change to
# its real mount point pending until the next start.

# On the root disk, because the node's root cannot create a folder in a tmpfs of an unprivileged container, such as /run.
staging_folder=/.quorate-mounts

# Adds the mounts that guest_sizes lists as "outer=SLOT" below staging_folder.
stage_outer_mounts() {
  for outer_slot in $guest_sizes; do
    case $outer_slot in outer=*) outer_slot=${outer_slot#*=} ;; *) continue ;; esac
    outer_value=${guest_args#*"$NL--$outer_slot$NL"}
    outer_value=${outer_value%%"$NL"*}
    outer_value=${outer_value%%,mp=*},mp=$staging_folder/${outer_value#*,mp=}
    pending_before=" $(print_pending_keys) "
    run_guest_command set config "--$outer_slot" "$outer_value" --digest "$guest_digest" || {
      revert_pending "--$outer_slot"
      return 1
    }
    grep -q "^$outer_slot: .*,mp=$staging_folder/" "$guest_at" || {
      echo "pct reported success, but guest $guest_id has no $outer_slot" >>"$T/err"
      return 1
    }
    guest_digest=$(sha1sum <"$guest_at") && guest_digest=${guest_digest%% *}
  done
}

# shellcheck disable=SC2016,SC2034 # awk's own variables; used by update-guest.sh
guest_mount_changes='
# Called for each line of the view "now". Mounts are indexed by the number of their slot.
function note_mount(key, text,  folder) {
  if (key !~ /^mp[0-9]+$/) return
  folder = normalize_path(property(text, "mp"))
  if (sub("^'$staging_folder'/", "/", folder)) staged_slot[folder] = key
  mount_at[substr(key, 3) + 0] = folder
}
function is_inside(path, folder) { return path != folder && (folder == "/" || index(path, folder "/") == 1) }
# `slot` is the one that the mount had before a step that is rolled back, or empty.
function add_mount(text, slot,  folder) {
  folder = normalize_path(property(text, "mp"))
  if (folder in staged_slot) {
    slot = staged_slot[folder]
    say(slot, device_name("mp", text) == "" ? with_property(current(slot), "mp", folder) : text)
    return
  }
  new_mount[++new_mount_count] = folder
  new_text[new_mount_count] = text
  former_slot[new_mount_count] = slot
}
# The lowest number of the mounts that stay inside the folder, or the first invalid number.
function first_inner(folder,  number) {
  for (number = 0; number < 256; number++) if (number in mount_at && is_inside(mount_at[number], folder) && !index(gone ",", ",mp" number ",")) break
  return number
}
# One call adds its mounts in the alphabetical order of their keys, in which mp10 precedes mp9.
function follows_outer_mounts(number, folder,  other) {
  for (other in mount_at)
    if (is_inside(folder, mount_at[other]) && (other + 0 > number || (("mp" other) in planned && ("mp" other) > ("mp" number)))) return 0
  return 1
}
# The mount with the least choice goes first, and an outer one before those inside it.
function place_mounts(  rank, i, other, best, placed) {
  for (i = 1; i <= new_mount_count; i++) {
    rank[i] = first_inner(new_mount[i]) * 256
    for (other = 1; other <= new_mount_count; other++) rank[i] += is_inside(new_mount[i], new_mount[other])
  }
  for (placed = 0; placed < new_mount_count; placed++) {
    best = 0
    for (i = 1; i <= new_mount_count; i++) if (i in rank && (best == 0 || rank[i] < rank[best])) best = i
    delete rank[best]
    place_mount(new_mount[best], new_text[best], former_slot[best])
  }
}
function place_mount(folder, text, slot,  limit, number) {
  limit = first_inner(folder)
  number = substr(slot, 3) + 0
  if (slot == "" || number >= limit || !follows_outer_mounts(number, folder))
    for (number = 0; number < limit; number++) if (!(("mp" number) in taken) && follows_outer_mounts(number, folder)) break
  if (number == 256) refuse_change("the container has no free number for a mount at " folder ": remove a mount point")
  if (number == limit) refuse_change("a mount at " folder " would hide mp" limit " at " mount_at[limit] ", because no lower number is free: use another mount point, or shut the container down and attach that mount with a higher number")
  taken["mp" number]
  mount_at[number] = folder
  say("mp" number, text)
  if (limit < 256) sizes = sizes " outer=mp" number
}
'
