# Derives one line for each option of a guest's disks, NICs and PCI devices in its view (guest-config.sh):
#
#   option/OWNER,NAME  OWNER is "rootfs", or the key of the hardware's own line, such as drive/scsi1 or card/vmbr0
#
# So the lab manages single options, and leaves the others alone. renderers/shared/guests/sub-options.ts derives the same lines.

# shellcheck disable=SC2016 # awk's own variables
guest_options='
function option_owner(key, text) {
  if (key ~ /^net[0-9]+$/) return "card/" nic_id(text)
  if (key ~ /^(scsi|virtio|sata|ide)[0-9]+$/) return drive_kind(text) "/" key
  if (key !~ /^(mp|hostpci)[0-9]+$/) return key == "rootfs" ? key : ""
  return (key = device_key(slot_kind(key), text)) != "" ? key : mount_key(property(text, "mp"))
}
function starts_with_model(key, text) { return key ~ /^net/ && text ~ /^[a-z0-9_-]+(=..:..:..:..:..:..)?(,|$)/ && text !~ /^(hw|mac)addr/ }
'

# shellcheck disable=SC2016,SC2034 # awk's own variables; used by guest-config.sh
guest_option_view=$guest_options'
function derive_options(key, text,  owner, all, count, i, name) {
  if ((owner = option_owner(key, text)) == "") return
  count = split(text, all, ",")
  if (starts_with_model(key, text)) { sub(/=.*/, "", all[1]); all[1] = "model=" all[1] }
  for (i = 1; i <= count; i++) {
    name = substr(all[i], 1, index(all[i], "=") - 1)
    if (name == "" || name ~ /^(bridge|file|gw6?|host|hwaddr|ip6?|macaddr|mapping|media|mp|mtu|size|tag|type|volume)$/ || (out, owner, name) in has_option) continue
    has_option[out, owner, name]
    text = substr(all[i], length(name) + 2)
    printf "option/%s,%s: %s\n", owner, name, (name == "discard" ? text : flag(text)) >out
  }
}
'
