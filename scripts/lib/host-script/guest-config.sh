# Reads the configuration of guests on a Proxmox VE node.
#
# The rest of the script sees a guest's .conf through its view: the settings that apply from the next start, as lines "key: value", whichever node the guest is
# on. Derived lines follow, which do not depend on the number in a key, so that adding or removing a NIC or disk does not shift the others:
#
#   card/BRIDGE   the addresses and MTU on that bridge; guest-nics.sh has this and the other lines for NICs
#   disk          the size of the first disk
#   mount/FOLDER  the size of another disk, whose storage is in storage/mount/FOLDER
#   lxc/idmap     all values of lxc.idmap
#   copies        the nodes that have its disks, including its own. A migration reverses the jobs in replication.cfg, and leaves this line unchanged.
#
# guest-hardware.sh derives the lines for disks and devices, and guest-options.sh those for their options.

# $1 path.
is_guest_config() {
  case $1 in /etc/pve/nodes/*/qemu-server/[1-9]*.conf | /etc/pve/nodes/*/lxc/[1-9]*.conf) ;; *) return 1 ;; esac
}

# $1 path. Sets guest_id, guest_tool, and guest_at to the current location of the file. Fails with an empty guest_at if there is none. A VMID is unique in the
# cluster.
find_guest_by_path() {
  guest_file=${1#/etc/pve/nodes/*/} guest_at=
  guest_id=${guest_file##*/}
  guest_id=${guest_id%.conf}
  case $guest_file in lxc/*) guest_tool=pct ;; *) guest_tool=qm ;; esac
  set +f
  for guest_found in "$R"/etc/pve/nodes/*/"$guest_file"; do
    [ ! -f "$guest_found" ] || guest_at=$guest_found
  done
  set -f
  [ -n "$guest_at" ]
}

# $1 VMID. Sets guest_at, guest_owner (its node), guest_kind (pct or qm), guest_name and guest_lock. guest_at is empty if there is no such guest, and the others
# are "-" if unknown.
find_guest_by_vmid() {
  guest_owner=- guest_kind=- guest_name=- guest_lock=- guest_at=
  set +f
  for guest_found in "$R/etc/pve/nodes/"*/lxc/"$1.conf" "$R/etc/pve/nodes/"*/qemu-server/"$1.conf"; do
    [ ! -f "$guest_found" ] || guest_at=$guest_found
  done
  set -f
  [ -n "$guest_at" ] || return 0
  guest_owner=${guest_at#"$R/etc/pve/nodes/"}
  guest_owner=${guest_owner%%/*}
  case $guest_at in */lxc/*) guest_kind=pct ;; *) guest_kind=qm ;; esac
  while IFS= read -r guest_line; do
    case $guest_line in
    '['*) break ;;
    'hostname: '* | 'name: '*) guest_name=${guest_line#*: } ;;
    'lock: '*) guest_lock=${guest_line#*: } ;;
    esac
  done <"$guest_at"
  case $guest_name in *[!A-Za-z0-9.-]*) guest_name=- ;; esac
}

# $1 … paths of guest configurations. Writes their views to $T/guests, with one run of awk. A guest with pending changes also gets NAME.waits, which has its
# location and the pending keys.
write_guest_views() {
  ensure_temp_dir
  [ -d "$T/guests" ] || mkdir "$T/guests"
  for guest_path; do
    shift
    guest_seen=$T/guests/${guest_path##*/}
    [ ! -e "$guest_seen" ] || rm -f "$guest_seen" "$guest_seen.waits"
    ! find_guest_by_path "$guest_path" || set -- "$@" "$guest_at"
  done
  [ $# -gt 0 ] || return 0
  [ ! -f "$R/etc/pve/replication.cfg" ] || set -- "$R/etc/pve/replication.cfg" "$@"
  awk -v "folder=$T/guests" "$guest_view" "$@"
}

# Property strings: "name=eth0,bridge=vmbr1,ip=10.0.1.60/24".
# shellcheck disable=SC2016 # awk's own variables
guest_properties='
function property(text, name,  all, count, i) {
  count = split(text, all, ",")
  for (i = 1; i <= count; i++) if (index(all[i], name "=") == 1) return substr(all[i], length(name) + 2)
  return ""
}
function mebibytes(size) { return size * (size ~ /T$/ ? 1048576 : size ~ /G$/ ? 1024 : size ~ /K$/ ? 1 / 1024 : 1) }
function with_property(text, name, to,  all, count, i, made, done) {
  count = split(text, all, ",")
  for (i = 1; i <= count; i++) {
    if (index(all[i], name "=") == 1) {
      if (to == "" || done) continue
      all[i] = name "=" to
      done = 1
    }
    made = made (made == "" ? "" : ",") all[i]
  }
  return to == "" || done ? made : made (made == "" ? "" : ",") name "=" to
}
'

# shellcheck disable=SC2016 # awk's own variables
guest_view=$guest_properties$guest_nic_view$guest_hardware_view$guest_option_view'
function volume(text) { return main_property(text, "volume") != "" ? main_property(text, "volume") : property(text, "file") }
function note_deleted(key) { deleted = deleted "deleted/" key ": " value[key] "\n" }
function done_with(  i) {
  if (out == "") return
  printf "" >out
  for (i = 1; i <= count; i++) if (order[i] in value) printf "%s: %s\n", order[i], value[order[i]] >out
  split("", nic)
  split("", first_nic)
  split("", disk_at)
  for (i = 1; i <= count; i++) if (order[i] in value) note_disk(order[i], value[order[i]])
  for (i = 1; i <= count; i++) if (order[i] in value && order[i] ~ /^net[0-9]+$/) choose_nic(order[i], value[order[i]])
  for (i = 1; i <= count; i++) if (order[i] in value) derive(order[i])
  for (i = 1; i <= count; i++) if (order[i] in value) {
    derive_hardware(order[i], value[order[i]])
    if (order[i] !~ /^net/) derive_options(order[i], value[order[i]])
  }
  if (at ~ /\/qemu-server\//) printf "machine/unpinned: %s\n", unpinned_machine(value["machine"], value["ostype"]) >out
  print_description(comments)
  if (id_map != "") printf "lxc/idmap: %s\n", substr(id_map, 2) >out
  printf "%s", deleted >out
  if (id in said) printf "copies: %s\n", copies() >out
  close(out)
  if (waits == "") return
  printf "%s%s\n", at, waits >(out ".waits")
  close(out ".waits")
}
function derive(key,  text) {
  text = value[key]
  if (key ~ /^net[0-9]+$/) {
    derive_nic(key)
  } else if (key == "rootfs" || key == "scsi0") {
    if (property(text, "size") != "") printf "disk: %s\n", property(text, "size") >out
  } else if (key ~ /^mp[0-9]+$/ && volume(text) !~ /^\//) {
    key = mount_key(property(text, "mp"))
    printf "%s: %s%s\n", key, property(text, "size"), property(text, "backup") == "1" ? ",backup=1" : "" >out
    printf "storage/%s: %s\n", key, substr(volume(text), 1, index(volume(text), ":") - 1) >out
  }
}
# A disabled job counts like any other, because it may protect unreplicated data on a node that has returned.
function job_done() {
  if (target != "" && !leaves) {
    terms = "rate=" rate " schedule=" schedule
    if (job in said && said[job] != terms) terms = "differing"
    said[job] = terms
    targets[job] = targets[job] "," target
    if (source != "") sources[job, target] = source
  }
  target = source = leaves = ""
}
function copies(  all, count, i, j, text) {
  text = at
  sub(/\/[^\/]*\/[^\/]*$/, "", text)
  sub(/.*\//, "", text)
  count = split(text targets[id], all, ",")
  # After a failover, the job to the new node is only reversed at its next run (pve-guest-common, ReplicationState.pm).
  for (i = 2; i <= count; i++) if (all[i] == text && (id, text) in sources) all[i] = sources[id, text]
  for (i = 2; i <= count; i++) {
    text = all[i]
    for (j = i; j > 1 && all[j - 1] > text; j--) all[j] = all[j - 1]
    all[j] = text
  }
  text = all[1]
  for (i = 2; i <= count; i++) text = text "," all[i]
  return text " " said[id]
}
FILENAME ~ /\/replication\.cfg$/ {
  if ($0 ~ /^[a-z]+:/) {
    job_done()
    job = $2
    sub(/-.*/, "", job)
    rate = "all"
    schedule = "*/15"
  }
  if ($1 == "target") target = $2
  else if ($1 == "source") source = $2
  else if ($1 == "rate") rate = $2
  else if ($1 == "remove_job") leaves = 1
  else if ($1 == "schedule") { schedule = $0; sub(/^[ \t]*schedule[ \t]+/, "", schedule) }
  next
}
FNR == 1 {
  job_done()
  done_with()
  split("", value)
  split("", order)
  count = 0
  part = "own"
  waits = comments = deleted = id_map = ""
  at = out = FILENAME
  sub(/.*\//, "", out)
  id = out
  sub(/\..*/, "", id)
  out = folder "/" out
}
/^\[/ { part = $0 ~ /^\[(PENDING|pve:pending)\]/ ? "pending" : $0 ~ /^\[special:cloudinit\]/ ? "cloudinit" : "snapshot" }
# Until its next start, the old addresses of a running VM are listed here, and the keys that were added.
part == "cloudinit" {
  gone = split($1 == "added:" ? $2 : $1, names, /[,:]/)
  for (i = 1; i <= gone; i++) if (names[i] ~ /^(ipconfig[0-9]+|nameserver|searchdomain)$/) waits = waits " " names[i]
  next
}
part == "own" && /^#/ { comments = comments encode_comment($0) }
part == "own" && sub(/^[ \t]*lxc\.idmap[ \t]*[:=][ \t]*/, "") {
  sub(/[ \t\r]+$/, "")
  gsub(/[ \t]+/, " ")
  id_map = id_map ";" $0
  next
}
part != "snapshot" && /^[a-z][a-z_-]*[0-9]*:/ {
  key = $0
  sub(/:.*/, "", key)
  text = substr($0, length(key) + 2)
  gsub(/^[ \t]+|[ \t\r]+$/, "", text)
  if (part == "pending" && key == "delete") {
    gone = split(text, names, /[ ,;]+/)
    for (i = 1; i <= gone; i++) {
      sub(/^!/, "", names[i])
      waits = waits " " names[i]
      if ((slot_kind(names[i]) != "" || is_drive(names[i])) && names[i] in value) note_deleted(names[i])
      delete value[names[i]]
    }
    next
  }
  if (part == "pending") {
    waits = waits " " key
    # A resize only updates the main section, and so does a move to another storage.
    if (key in value && (key ~ /^(rootfs|mp[0-9]+)$/ || is_drive(key))) {
      if (volume(text) != volume(value[key])) { if (is_drive(key)) note_deleted(key) }
      else if (property(value[key], "size") != "") text = with_property(text, "size", property(value[key], "size"))
    }
  }
  if (!(key in value)) order[++count] = key
  value[key] = text
}
END { done_with() }'

# Writes the views of all guests whose paths are the first field of a line in `order`. IFS must be a newline.
write_listed_guest_views() {
  set --
  for guest_line in $order; do
    guest_path=${guest_line%%"$TAB"*}
    ! is_guest_config "$guest_path" || set -- "$@" "$guest_path"
  done
  [ $# -eq 0 ] || write_guest_views "$@"
}

# $1 the current path of a guest's configuration. Sets guest_node and own_node.
is_local_guest() {
  own_node=
  { IFS=. read -r own_node _ <"$R/etc/hostname"; } 2>/dev/null
  guest_node=${1%/*/*}
  guest_node=${guest_node##*/}
  [ "$guest_node" = "$own_node" ]
}

# The disks in the file guest_at whose pending line has the size from before a resize. A VM would get that line as it is at its next start.
print_outdated_pending_disks() {
  awk "$guest_properties$guest_hardware"'
    /^\[/ { section = $0 }
    !is_drive(key = substr($1, 1, length($1) - 1)) { next }
    section == "" { volume[key] = main_property($2, "file"); size[key] = property($2, "size") }
    section == "[PENDING]" && volume[key] == main_property($2, "file") && size[key] != property($2, "size") { print key }' "$guest_at"
}

# $1 a .waits file of write_guest_views, which need not exist. The guest's node is named only if it is another one.
show_pending_changes() {
  IFS=' ' read -r guest_at guest_pending <"$1" || return 0
  find_guest_by_path "/etc/pve/nodes/${guest_at##*/nodes/}"
  if is_local_guest "$guest_at"; then set -- -; else set -- "$guest_node"; fi
  record waits "$guest_tool" "$guest_id" "$guest_pending" "$1"
} 2>/dev/null

# Covers the guests whose views were written, wherever they run: the node that a guest has migrated to does not manage its configuration.
show_all_pending_changes() {
  { [ -n "$T" ] && [ -d "$T/guests" ]; } || return 0
  set +f
  for guest_waiting in "$T"/guests/*.waits; do
    set -f
    show_pending_changes "$guest_waiting"
  done
  set -f
}
