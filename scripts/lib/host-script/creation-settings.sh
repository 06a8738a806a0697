# Gives a guest the lab's current settings before its first start, for create-guest.sh.
#
# If an earlier attempt created the guest, the lab may have been corrected since. The plans of those attempts are collected in $S/making/VMID.earlier. What they
# set and the lab no longer asks for is removed or gets the new default, unless an administrator has changed it. Disks never shrink, and are never removed.

# $1 VMID. Call it before the plan is replaced.
remember_creation_plan() {
  [ ! -f "$S/making/$1.plan" ] || cat "$S/making/$1.plan" >>"$S/making/$1.earlier"
}

# $1 … lines "key: value" as in guest-config.sh. creation_files is the path of the plans, without ".plan" or ".earlier".
apply_settings() {
  case $create_tool in pct) f_path=lxc ;; *) f_path=qemu-server ;; esac
  f_path=/etc/pve/nodes/-/$f_path/$create_id.conf
  # Protection comes last, because Proxmox VE refuses to change the mount points of a protected container.
  case $create_tool:$NL$(printf '%s\n' "$@")$NL in pct:*"${NL}protection: 1$NL"*) apply_planned_settings 0 || return ;; esac
  apply_planned_settings '' && rm -f "$creation_files.earlier"
}

# $1 a value that replaces the lab's "protection", or empty.
apply_planned_settings() {
  earlier_plans=$creation_files.earlier
  [ -f "$earlier_plans" ] || earlier_plans=/dev/null
  write_guest_views "$f_path" || return 1
  awk -F "$TAB" -v "from=$T/current" -v "to=$T/wanted" -v "protection=$1" "$creation_changes" \
    part=earlier "$earlier_plans" part=plan "$creation_files.plan" part=now "$T/guests/$create_id.conf" || return 1
  apply_guest_changes "$T/current" "$T/wanted" forth && return
  cat "$T/err"
  return 1
}

# Writes the views "from" and "to" for apply_guest_changes. `wanted` has the lab's settings, `option` the options of the create command, which include quorate's
# defaults, and `was_set` what earlier attempts set.
# shellcheck disable=SC2016 # awk's own variables
creation_changes=$guest_properties$guest_nics'
function key_of(line) { return substr(line, 1, index(line, ":") - 1) }
function value_of(line) { return substr(line, index(line, ":") + 2) }
function note(key) { if (!(key in is_listed)) order[++count] = key; is_listed[key] }
function note_earlier(key, text) { note(key); was_set[key]; was_set[key, text] }
function note_option(key, text) {
  if (key ~ /^net[0-9]+$/) { if (part == "earlier") note_earlier("card/" nic_id(text), "") }
  # These allocate volumes, depend on them, or can only be set at creation.
  else if (key ~ /^(rootfs|(mp|scsi|virtio|sata|ide|efidisk|ipconfig)[0-9]+|bios|boot|cicustom|unprivileged|sshkeys|ssh-public-keys)$/) return
  else if (part == "earlier") note_earlier(key, text)
  else { note(key); option[key] = text }
}
function is_ours(key) { return key in now && key in was_set && (key ~ /^card\// || (key, now[key]) in was_set) }
# An earlier attempt may have made the disk larger than the lab asks for now.
function keep_size(key, text,  size) {
  if (key !~ /^(disk$|(disk|drive|mount)\/)/ || !is_ours(key)) return text
  size = now[key]
  sub(/,.*/, "", size)
  return mebibytes(size) > mebibytes(substr(text, 1, index(text ",", ",") - 1)) ? size substr(text, index(text ",", ",")) : text
}
function put(file, key, text) { print key ": " text >file }
part == "earlier" { is_continued = 1 }
part == "now" { now[key_of($0)] = value_of($0); next }
$1 == "run" && $3 == "create" { for (i = 5; i < NF; i++) if ($i ~ /^--/) { note_option(substr($i, 3), $(i + 1)); i++ } }
$1 == "set" {
  for (i = 2; i <= NF; i++)
    if (part == "earlier") note_earlier(key_of($i), value_of($i))
    else { note(key_of($i)); wanted[key_of($i)] = value_of($i) }
}
END {
  printf "" >from
  printf "" >to
  if (protection != "") wanted["protection"] = protection
  # An alias stands for a NIC that was tagged by hand. It does not apply if the lab has or had the tag.
  for (key in now) if (key ~ /^alias\//) bridges[substr(key, 7)]
  for (bridge in bridges) {
    key = "card/" now["alias/" bridge]
    if (key in wanted || key in was_set) { delete now["card/" bridge]; delete now["mac/" bridge] }
    else { put(from, "alias/" bridge, now["alias/" bridge]); put(to, "alias/" bridge, now["alias/" bridge]) }
  }
  for (i = 1; i <= count; i++) {
    key = order[i]
    if (key in wanted) put(to, key, keep_size(key, wanted[key]))
    else if (!is_continued || key == "machine/unpinned" || (key == "machine" && "machine/unpinned" in wanted)) continue
    else if (key in option && (is_ours(key) || !(key in now || key in was_set))) put(to, key, option[key])
    # Every guest needs a memory size.
    else if (key in option || !is_ours(key) || key == "memory") continue
    if (key in now) put(from, key, now[key])
  }
}'
