# Derives the lines for a guest's hardware in its view (guest-config.sh). renderers/shared/guests/ does the same for import.
#
#   bind/FOLDER       the source and options of a bind mount
#   device/PATH       a container's device
#   pci/ID, usb/ID    a device that is passed through to a VM
#   drive/SLOT        the size and backup flag of a VM's disk, the version of its TPM, or "other" for a CD-ROM or a disk of the node
#   disk/SLOT         the size of that disk, for a first disk that is not scsi0. Unlike drive/SLOT, it is never created.
#   storage/SLOT      the storage of that disk
#   cdrom/SLOT        the volume in a CD drive
#   nodedisk/SLOT     the path of a disk of the node
#   machine/unpinned  the machine type, without the version that Proxmox VE adds for Windows
#   deleted/KEY       a mount point, device or drive that the guest has until its next start
#
# The lines of devices omit default values, and properties that the lab cannot set. Paths have no doubled or trailing slashes.

# shellcheck disable=SC2016 # awk's own variables
guest_hardware='
function slot_kind(key) { return key ~ /^(mp|dev|hostpci|usb)[0-9]+$/ && sub(/[0-9]+$/, "", key) ? key : "" }
function is_drive(key) { return key ~ /^(scsi|virtio|sata|ide|tpmstate)[0-9]+$/ }
# The properties that the lab can set, with their defaults.
function lab_properties(kind) {
  return kind == "mp" ? "ro=0 shared=0" : kind == "dev" ? "deny-write=0 gid=0 mode=0660 uid=0" : kind == "usb" ? "usb3=0" : "mdev= pcie=0 rombar=1 x-vga=0"
}
# The property that may be written without its name.
function main_property(text, name,  all, count, i) {
  count = split(text, all, ",")
  for (i = 1; i <= count; i++) if (all[i] !~ /=/) return all[i]
  return property(text, name)
}
function drive_kind(text,  source) {
  source = main_property(text, "file")
  if (property(text, "media") == "cdrom") return source ~ /vm-[0-9]+-cloudinit/ ? "drive" : "cdrom"
  return source ~ /^\/dev\// ? "nodedisk" : "drive"
}
function flag(text) { return tolower(text) ~ /^(on|yes|true)$/ ? "1" : tolower(text) ~ /^(off|no|false)$/ ? "0" : text }
function normalize_path(path) {
  path = "/" path
  gsub(/\/+/, "/", path)
  if (path != "/") sub(/\/$/, "", path)
  return path
}
# A key is one word that ends at the first colon, and "|" ends a list of keys.
function escape_path(path) {
  gsub(/%/, "%25", path); gsub(/ /, "%20", path); gsub(/:/, "%3A", path); gsub(/[|]/, "%7C", path)
  return path
}
# Call it for all settings before mount_key.
function note_disk(key, text) { if (key ~ /^mp[0-9]+$/ && device_name("mp", text) == "") disk_at[property(text, "mp")] = key }
# The mount point of a disk keeps its own spelling if another disk has the normal one.
function mount_key(folder) { return "mount" escape_path((normalize_path(folder) in disk_at) ? folder : normalize_path(folder)) }
# Empty for a volume or a SPICE port.
function device_name(kind, text,  name) {
  if (kind == "mp") return (name = main_property(text, "volume")) ~ /^\// ? normalize_path(name) : ""
  if (kind == "dev") return (name = normalize_path(main_property(text, "path"))) == "/" ? "" : name
  if (property(text, "mapping") != "") return "mapping=" property(text, "mapping")
  name = tolower(main_property(text, "host"))
  if (kind == "hostpci") return name ~ /^[^:]*:[^:]*$/ ? "0000:" name : name
  gsub(/0x/, "", name)
  return name == "spice" ? "" : "host=" name
}
function device_key(kind, text,  name) {
  if (kind == "" || (name = device_name(kind, text)) == "") return ""
  if (kind == "mp") return "bind" escape_path(normalize_path(property(text, "mp")))
  if (kind == "dev") return "device" escape_path(name)
  sub(/^host=/, "", name)
  gsub(/:/, "-", name)
  return (kind == "usb" ? "usb/" : "pci/") name
}
function device_value(kind, text,  all, count, i, pair, found, result) {
  result = device_name(kind, text)
  count = split(lab_properties(kind), all, " ")
  for (i = 1; i <= count; i++) {
    split(all[i], pair, "=")
    found = flag(property(text, pair[1]))
    if (found != "" && found != pair[2] "") result = result "," pair[1] "=" found
  }
  return result
}
function unpinned_machine(text, ostype) {
  if (text == "") return "pc"
  if (ostype ~ /^w/ && !sub(/pc-q35-[^,]*/, "q35", text)) sub(/pc-(i440fx-)?[0-9][^,]*/, "pc", text)
  return text
}
'

# Prints to the variable `out` of guest_view.
# shellcheck disable=SC2016,SC2034 # awk's own variables; used by guest-config.sh
guest_hardware_view=$guest_hardware'
function derive_hardware(key, text,  name, size) {
  name = device_key(slot_kind(key), text)
  if (name != "" && !((out, name) in derived)) {
    derived[out, name]
    printf "%s: %s\n", name, device_value(slot_kind(key), text) >out
  }
  if (!is_drive(key)) return
  name = main_property(text, "file")
  size = property(text, "size")
  if (drive_kind(text) != "drive") printf "%s/%s: %s\n", drive_kind(text), key, name >out
  if (key == "tpmstate0") printf "drive/%s: %s\n", key, (property(text, "version") == "" ? "v1.2" : property(text, "version")) >out
  else if (name !~ /^[^\/:]+:/ || size == "" || property(text, "media") == "cdrom") printf "drive/%s: other\n", key >out
  else {
    printf "drive/%s: %s%s\n", key, size, (flag(property(text, "backup")) == "0" ? ",backup=0" : "") >out
    printf "storage/%s: %s\n", key, substr(name, 1, index(name, ":") - 1) >out
    if (key != "scsi0") printf "disk/%s: %s\n", key, size >out
  }
}
# Proxmox VE writes a description as percent-encoded comment lines. Scripts often write them without encoding.
function encode_comment(line,  result, code) {
  if (!(":" in byte)) for (code = 1; code < 256; code++) byte[sprintf("%c", code)] = byte[sprintf("%%%02X", code)] = code
  while (match(line, /%[0-9A-Fa-f][0-9A-Fa-f]|[^ -$&-9;-~]/)) {
    code = byte[RLENGTH == 3 ? toupper(substr(line, RSTART, 3)) : substr(line, RSTART, 1)] + 0
    result = result substr(line, 1, RSTART - 1) sprintf(code < 32 || code == 37 || code == 58 || code > 126 ? "%%%02X" : "%c", code)
    line = substr(line, RSTART + RLENGTH)
  }
  return substr(result line, 2) "%0A"
}
# As encodeDescription in renderers/shared/guests/options.ts. `space` is what trim() removes there.
function print_description(text,  space) {
  space = "( |%0[9A-D]|%C2%A0|%E1%9A%80|%E2%80%(8[0-9A]|A[89F])|%E2%81%9F|%E3%80%80|%EF%BB%BF)"
  gsub(/(%0D)+%0A/, "%0A", text)
  sub(space "+$", "", text)
  sub("^" space "*%0A", "", text)
  if (text !~ /%0A/) sub("^" space "+", "", text)
  sub(/^ /, "%20", text)
  if (text != "") printf "description: %s\n", text >out
}
'
