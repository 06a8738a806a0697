# The NICs of guests. The awk functions are part of the programs in guest-config.sh and update-guest.sh.
#
# A NIC's ID is BRIDGE if it is untagged, and BRIDGE/TAG otherwise. Of several NICs with one ID, the first counts. A view has these lines:
#
#   card/ID       the addresses and MTU
#   mac/ID        the MAC address
#   alias/BRIDGE  only if all NICs on the bridge are tagged: the ID of the first one, which card/BRIDGE and mac/BRIDGE then describe too. So a lab that
#                 declares no VLAN manages a NIC that was tagged by hand, and leaves its tag alone.
#
# renderers/shared/guests/nics.ts derives the same lines.

# choose_nic is called for each NIC. It keeps the NIC's number in `nic`, by ID, and the first ID in `first_nic`, by bridge.
# shellcheck disable=SC2016,SC2034 # awk's own variables; used by guest-config.sh
guest_nics='
function nic_id(text) { return property(text, "bridge") (property(text, "tag") == "" ? "" : "/" property(text, "tag")) }
function choose_nic(key, text,  id, bridge, number) {
  id = nic_id(text)
  bridge = property(text, "bridge")
  number = substr(key, 4) + 0
  if (!(id in nic) || number < nic[id]) nic[id] = number
  if (!(bridge in first_nic) || number < nic[first_nic[bridge]]) first_nic[bridge] = id
}
# A VM has its MAC address after the model: "virtio=BC:24:11:00:00:01,bridge=vmbr0".
function nic_mac(text,  mac) {
  mac = property(text, "hwaddr")
  if (mac == "" && text ~ /^[a-z0-9_-]+=..:..:..:..:..:..(,|$)/) mac = substr(text, index(text, "=") + 1, 17)
  return toupper(mac)
}
'

# shellcheck disable=SC2016,SC2034 # awk's own variables; used by guest-config.sh
guest_nic_view=$guest_nics'
function derive_nic(key,  text, id, bridge, addresses, names, i, said, mac) {
  text = value[key]
  id = nic_id(text)
  bridge = property(text, "bridge")
  if (bridge == "" || key != "net" nic[id]) return
  addresses = ("ipconfig" substr(key, 4)) in value ? value["ipconfig" substr(key, 4)] : text
  # A VM without ipconfigN configures its own network, which a lab writes as dhcp. Only the NIC of a container has a name.
  if (addresses == text && property(text, "name") == "") addresses = "ip=dhcp"
  split("gw gw6 ip ip6", names, " ")
  for (i = 1; i <= 4; i++) said = with_property(said, names[i], property(addresses, names[i]))
  said = with_property(said, "mtu", property(text, "mtu"))
  mac = nic_mac(text)
  derive_options(key, text)
  print_nic(id, said, mac)
  if (bridge in nic || first_nic[bridge] != id) return
  printf "alias/%s: %s\n", bridge, id >out
  print_nic(bridge, said, mac)
}
function print_nic(id, said, mac) {
  if (mac != "") printf "mac/%s: %s\n", id, mac >out
  printf "card/%s: %s\n", id, said >out
}
'

# change_nics compares the NICs of the views "from", "to" and "now", and adds to `planned`, `gone` and `theirs`.
# shellcheck disable=SC2016,SC2034 # awk's own variables; used by update-guest.sh
guest_nic_changes='
# $2 is card or mac. Like "of", but an alias decides for the NIC that it describes.
function nic_line(part, kind, id,  bridge) {
  bridge = id
  sub(/\/.*/, "", bridge)
  if (!((part, "alias/" bridge) in value)) return of(part, kind "/" id)
  if (id == bridge) return ""
  return of(part, kind "/" (value[part, "alias/" bridge] == id ? bridge : id))
}
# Sets the bridge, tag, MTU and addresses of a NIC, and its MAC address unless that is empty. Keeps its other properties.
function place(number, id, said, mac,  names, all, i, text, config, where) {
  text = (("now", "net" number) in value) ? value["now", "net" number] : tool == "pct" ? "name=eth" number : "virtio"
  split(id, where, "/")
  text = with_property(with_property(with_property(text, "bridge", where[1]), "mtu", property(said, "mtu")), "tag", where[2])
  if (mac != "" && tool == "pct") text = with_property(text, "hwaddr", mac)
  else if (mac != "") text = substr(text, 1, match(text ",", /[=,]/) - 1) "=" mac substr(text, index(text ",", ","))
  all = split("ip gw ip6 gw6", names, " ")
  for (i = 1; i <= all; i++)
    if (tool == "pct") text = with_property(text, names[i], property(said, names[i]))
    else config = with_property(config, names[i], property(said, names[i]))
  say("net" number, text)
  if (tool != "pct" && config != "") say("ipconfig" number, config)
}
# Whether a line of a NIC has to change. Notes a conflict if another writer has changed it.
function must_change(kind, id,  old, wanted, now) {
  old = nic_line("from", kind, id)
  wanted = nic_line("to", kind, id)
  now = nic_line("now", kind, id)
  if (old == wanted || now == wanted) return 0
  if (now != old) theirs = theirs " " kind "/" id
  return now == old
}
function change_nics(  i, id, is_changed, mac, going, leaving, coming, arriving, used, number) {
  for (i = 1; i <= count; i++) {
    if (order[i] !~ /^card\//) continue
    id = substr(order[i], 6)
    is_changed = must_change("card", id)
    if (nic_line("to", "card", id) == "") { if (is_changed) going[++leaving] = id; continue }
    if (!(id in nic)) { if (is_changed) coming[++arriving] = id; continue }
    mac = nic_line("to", "mac", id) != "" && must_change("mac", id) ? substr(nic_line("to", "mac", id), 2) : ""
    if (is_changed || mac != "") place(nic[id], id, substr(nic_line(is_changed ? "to" : "now", "card", id), 2), mac)
  }
  # A guest that moves to another network keeps its NIC.
  for (i = 1; i <= arriving; i++) {
    id = coming[i]
    place(used < leaving ? nic[going[++used]] : free("net"), id, substr(nic_line("to", "card", id), 2), substr(nic_line("to", "mac", id), 2))
  }
  while (used < leaving) {
    number = nic[going[++used]]
    gone = gone ",net" number (("now", "ipconfig" number) in value ? ",ipconfig" number : "")
  }
}
'

# $1 old and $2 new view of a guest whose NICs change. Proxmox VE applies that at once and leaves nothing pending, but a DHCP client and a VM's record of its
# MAC addresses only follow at the next start. The plan says whether the guest is restarted.
nics_need_restart() {
  awk '/^card\/.*ip=dhcp/ { waits = 1 } /^mac\// { if (FNR == NR) known[$2]; else if (!($2 in known)) waits = 1 } END { exit !waits }' "$1" "$2"
}
