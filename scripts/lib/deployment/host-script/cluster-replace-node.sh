# Takes over the guests of a node that is permanently lost.

# Input: server, then its name; own, then a key that the deployer has, each; left, then a line for the list of guests, each; then definition FROM TO, both below
# /etc/pve, of its guests. Each is moved by one rename: whatever ends this, it is there once.
cluster_rescue() {
  ensure_temp_dir
  IFS=$TAB read -r _ rescue_name
  rescue_keys=
  change_pmxcfs mkdir -p "$R/etc/pve/replaced/$rescue_name"
  : >"$T/left"
  while IFS=$TAB read -r rescue_what rescue_from rescue_to; do
    case $rescue_what in
    own)
      rescue_keys="$rescue_keys $rescue_from "
      continue
      ;;
    left)
      printf '%s\n' "$rescue_from" >>"$T/left"
      continue
      ;;
    esac
    [ ! -s "$T/left" ] || save_lost_guest_list
    case $rescue_from:$rescue_to in *[!A-Za-z0-9./:-]* | *..*) refuse input 'this is not where a definition is' ;; esac
    [ -f "$R/etc/pve/$rescue_from" ] || continue
    change_pmxcfs mkdir -p "$R/etc/pve/${rescue_to%/*}"
    change_pmxcfs mv -f "$R/etc/pve/$rescue_from" "$R/etc/pve/$rescue_to"
  done
  [ ! -s "$T/left" ] || save_lost_guest_list
  shut_keys=
  revoke_node_key "$rescue_name" "$R/etc/pve/replaced/$rescue_name/authorized_keys"
  record rescued
}

# Before a definition is moved: where it was it tells whose guest it is.
save_lost_guest_list() {
  change_pmxcfs cp "$T/left" "$R/etc/pve/replaced/$rescue_name/guests"
  : >"$T/left"
}
