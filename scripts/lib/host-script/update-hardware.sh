# The functions of guest_changes (update-guest.sh) that turn the lines of guest-hardware.sh into arguments of "qm set" and "pct set". A slot is only written if
# it is free or has the same device, and a disk is never removed.

# shellcheck disable=SC2016,SC2034,SC2154 # awk's own variables; shared with other parts
guest_hardware_changes=$guest_hardware'
# Called for each line of each view. A slot stays taken until its deletion has been applied.
function note_slot(part, key, text,  name) {
  if (sub(/^deleted\//, "", key)) { if (part != "now") return; part = "deleted" }
  if (slot_kind(key) == "") return
  taken[key]
  if (part == "now" || part == "deleted") occupied[key]
  name = device_key(slot_kind(key), text)
  if (name != "" && !((part, name) in slot_of)) { slot_of[part, name] = key; text_of[part, name] = text }
}
function refuse_change(text) {
  print text >"/dev/stderr"
  exit 1
}
function current(key) { return ("now", key) in value ? value["now", key] : "" }
# Returns 0 for a key that is not about hardware.
function change_hardware(key, is_going) {
  if (key ~ /^(bind|device|pci|usb)\//) {
    if (is_going) gone = gone "," slot_of["now", key]
    else set_device(key, value["to", key])
  } else if (key ~ /^(drive|disk|storage)\//) {
    if (!is_going) set_drive(key, substr(key, index(key, "/") + 1), value["to", key])
  } else if (key ~ /^(cdrom|nodedisk)\//) {
    attach_drive(key, substr(key, index(key, "/") + 1), substr(of("to", key), 2))
  } else if (key == "machine/unpinned") set_machine(value["to", key])
  else if (key == "description" && !is_going) say(key, decode_percent(value["to", key]))
  else return key ~ /^deleted\//
  return 1
}
# Keeps the properties that the lab cannot set. A rollback finds the old slot and text in the view "to".
function set_device(key, wanted,  kind, part, slot, text, all, count, i, name) {
  kind = key ~ /^bind/ ? "mp" : key ~ /^device/ ? "dev" : key ~ /^pci/ ? "hostpci" : "usb"
  part = ("now", key) in slot_of ? "now" : ("deleted", key) in slot_of ? "deleted" : ("to", key) in slot_of ? "to" : ""
  slot = part == "" || (part == "to" && slot_of[part, key] in occupied) ? "" : slot_of[part, key]
  if (("to", key) in slot_of && device_value(kind, text_of["to", key]) == wanted) { put_device(kind, slot, text_of["to", key]); return }
  if (part != "") text = text_of[part, key]
  else if (kind == "mp") {
    text = decode_percent(substr(key, 5))
    if (current("mount" substr(key, 5)) != "") refuse_change("the container has a disk at " text ", which a bind mount would hide: use another mount point")
    text = "mp=" text
  }
  count = split(text, all, ",")
  for (i = 1; i <= count; i++) {
    name = substr(all[i], 1, index(all[i], "="))
    if (name != "" && !index(" host= mapping= path= volume= " lab_properties(kind), " " name)) wanted = wanted "," all[i]
  }
  # Replication fails for a bind mount without this flag. Only a container whose bind mounts are shared can fail over.
  put_device(kind, slot, kind == "mp" && property(wanted, "shared") == "1" ? with_property(wanted, "replicate", "0") : wanted)
}
# `slot` is empty if the device needs a new one.
function put_device(kind, slot, text) {
  if (kind == "mp" && !(slot in occupied)) add_mount(text, slot)
  else say(slot == "" ? kind free(kind) : slot, text)
}
function set_drive(key, slot, wanted,  size, text) {
  text = current(slot)
  size = wanted
  sub(/,.*/, "", size)
  if (key ~ /^storage/) {
    if (current(key) != "") refuse_change(slot " is on the storage " current(key) ", not on " wanted ": move it, or change \"storage\" in the lab")
  } else if (text == "") {
    if (key ~ /^disk/) refuse_change("the VM has no disk " slot ": set \"bootDisk\" to the slot of its first disk")
    text = slot == "tpmstate0" ? "1,version=" wanted : sprintf("%d", mebibytes(size) / 1024) substr(wanted, length(size) + 1)
    say(slot, storage_for(slot) ":" text (slot != "tpmstate0" && is_thin(storage_for(slot)) ? ",discard=on" : ""))
  } else if (current("storage/" slot) == "") refuse_change(slot " already holds " text ", which quorate does not replace")
  else {
    now_size = property(text, "size")
    grow(slot, size)
    if (key ~ /^drive/ && property(wanted, "backup") != property(current(key), "backup")) say(slot, with_property(text, "backup", property(wanted, "backup")))
  }
}
function is_thin(storage,  line, field, type) {
  while ((getline line <storages) > 0) if (split(line, field, /:? +/) == 2 && line ~ /^[a-z]/ && field[2] == storage) type = field[1]
  close(storages)
  return type !~ /^(lvm|iscsi.*)$/
}
# Detaching a CD or a disk of the node deletes no data.
function attach_drive(key, slot, source,  text) {
  text = current(slot)
  if (text != "" && current(key) == "") refuse_change(slot " already holds " text ", which quorate does not replace: use a free slot")
  if (source == "") gone = gone "," slot
  else if (text == "") say(slot, source (key ~ /^cdrom/ ? ",media=cdrom" : ""))
  else say(slot, with_property(source substr(text, index(text ",", ",")), "size", ""))
}
# The default is the storage of the first disk.
function storage_for(slot,  all, count, i) {
  if (("to", "storage/" slot) in value) return value["to", "storage/" slot]
  count = split(property(current("boot"), "order") ";scsi0;virtio0;sata0;ide0", all, ";")
  for (i = 1; i <= count; i++) if (current("storage/" all[i]) != "") return current("storage/" all[i])
  refuse_change("the VM has no first disk, so " slot " needs a \"storage\" in the lab")
}
# A rollback restores the pinned version, or the absence of the key.
function set_machine(wanted,  old) {
  old = ("to", "machine") in value ? value["to", "machine"] : ""
  if (unpinned_machine(old, value["to", "ostype"]) != wanted) say("machine", wanted)
  else if (old != "") say("machine", old)
  else gone = gone ",machine"
}
# Arguments are separated by newlines, so the byte 1 stands for one.
function decode_percent(text,  result, code) {
  while (match(text, /%[0-9A-F][0-9A-F]/)) {
    code = index("123456789ABCDEF", substr(text, RSTART + 1, 1)) * 16 + index("123456789ABCDEF", substr(text, RSTART + 2, 1))
    result = result substr(text, 1, RSTART - 1) sprintf("%c", code == 10 ? 1 : code)
    text = substr(text, RSTART + 3)
  }
  return result text
}
'
