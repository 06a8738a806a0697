# The functions of guest_changes (update-guest.sh) for the lines of guest-options.sh. They run last, and edit the values that the other changes have planned.

# shellcheck disable=SC2016,SC2034,SC2154 # awk's own variables; shared with other parts
guest_option_changes=$guest_options'
# Options are removed first, because a NIC that moves has an old and a new owner in one slot.
function change_options(  i, key, owner, pass) {
  for (i = 1; i <= count; i++) {
    owner = option_owner(order[i], current(order[i]))
    if (current(order[i]) != "" && !(owner in old_slot)) old_slot[owner] = order[i]
  }
  for (key in nic) old_slot["card/" key] = "net" nic[key]
  for (key in planned) new_slot[option_owner(key, planned[key])] = key
  for (pass = 1; pass >= 0; pass--)
    for (i = 1; i <= count; i++) if (order[i] ~ /^option\// && (of("to", order[i]) == "") == pass) change_option(order[i], substr(of("to", order[i]), 2))
}
function change_option(key, wanted,  owner, name) {
  owner = substr(key, 8, index(key, ",") - 8)
  name = substr(key, index(key, ",") + 1)
  if (of("now", key) == of("to", key)) return
  # Hardware that a rollback adds again also gets the options that were set by hand.
  if (owner in new_slot && !(owner in old_slot)) { set_option(new_slot[owner], name, wanted); return }
  if (of("from", key) == of("to", key)) return
  # A NIC needs its model and name, and a new disk outlasts a rollback.
  if (wanted == "" && (key ~ /^option\/card\/.*,(model|name)$/ || (owner ~ /^(drive|mount)\// && of("from", owner) != "" && of("to", owner) == ""))) return
  if (!(owner in old_slot)) {
    if (of("from", key) == "") refuse_change("the guest has no " owner " for the option " name ": check \"bootDisk\", or the VLAN of the NIC")
    theirs = theirs " " key
  } else if (of("now", key) != of("from", key)) theirs = theirs " " key
  else set_option(old_slot[owner], name, wanted)
}
function set_option(slot, name, wanted,  text) {
  if (index(gone ",", "," slot ",")) return
  text = slot in planned ? planned[slot] : current(slot)
  say(slot, name == "model" && starts_with_model(slot, text) ? wanted substr(text, match(text ",", /[=,]/)) : with_property(text, name, wanted))
}
'
