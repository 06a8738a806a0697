# Takes over the guests of a node that is permanently lost.

# Moves the guest configurations of the lost node, and revokes its SSH key. Each move is one rename, so a guest exists exactly once even after an interruption.
# Input:
#   server NAME         the lost node
#   own KEY             each key of the deployer
#   left LINE           each line for the list of the node's guests
#   definition FROM TO  each configuration file, with paths below /etc/pve
cluster_rescue() {
  ensure_temp_dir
  IFS=$TAB read -r _ rescue_name
  deployer_keys=
  change_pmxcfs mkdir -p "$R/etc/pve/replaced/$rescue_name"
  : >"$T/left"
  while IFS=$TAB read -r rescue_what rescue_from rescue_to; do
    case $rescue_what in
    own)
      deployer_keys="$deployer_keys $rescue_from "
      continue
      ;;
    left)
      printf '%s\n' "$rescue_from" >>"$T/left"
      continue
      ;;
    esac
    [ ! -s "$T/left" ] || save_lost_guest_list
    case $rescue_from:$rescue_to in *[!A-Za-z0-9./:-]* | *..*) refuse input 'invalid path of a guest configuration' ;; esac
    [ -f "$R/etc/pve/$rescue_from" ] || continue
    change_pmxcfs mkdir -p "$R/etc/pve/${rescue_to%/*}"
    change_pmxcfs mv -f "$R/etc/pve/$rescue_from" "$R/etc/pve/$rescue_to"
  done
  [ ! -s "$T/left" ] || save_lost_guest_list
  revoked_key=
  revoke_node_key "$rescue_name" "$R/etc/pve/replaced/$rescue_name/authorized_keys"
  record rescued
}

# Must run before a configuration is moved, because only its location shows which node owned the guest.
save_lost_guest_list() {
  change_pmxcfs cp "$T/left" "$R/etc/pve/replaced/$rescue_name/guests"
  : >"$T/left"
}
