#!/bin/sh
# Prints one line if this gateway cannot serve the network $1. $2 ends the advice for a new member.
if ! networks=$(timeout 10 zerotier-cli listnetworks 2>/dev/null); then
  echo 'ZeroTier does not respond, so this gateway serves no users; run: systemctl restart zerotier-one'
  exit 0
fi

member="ZeroTier member $(timeout 10 zerotier-cli info 2>/dev/null | cut -d ' ' -f 3)"
# The network's name may be empty or contain spaces, so the state and the addresses are counted from the end of the row.
state=$(printf '%s\n' "$networks" | sed -n "s/^200 listnetworks $1 .* \([^ ]*\) [^ ]* [^ ]* \([^ ]*\)\$/\1 \2/p")
case $state in
  'OK -') echo "$member has no address in network $1; assign one at the controller" ;;
  OK*) ;;
  ACCESS_DENIED*) echo "$member is not authorized in network $1; authorize it at the controller$2" ;;
  REQUESTING_CONFIGURATION*) echo "$member has no answer yet from the controller of network $1; authorize it there$2" ;;
  NOT_FOUND*) echo "$member cannot join, because the controller has no network $1; correct \"id\" in services/zerotier.yaml" ;;
  '') echo "$member has not joined network $1; check that /dev/net/tun has mode 0666, and run: systemctl restart zerotier-one" ;;
  *) echo "$member has the state ${state% *} in network $1; check it at the controller, and run: journalctl -u zerotier-one" ;;
esac
