#!/usr/bin/env bash
# Connects to the lab over WireGuard for the duration of a job, for labs that a GitHub-hosted runner cannot reach directly.
#
#   vpn.sh up     connects if WIREGUARD is set, and otherwise does nothing
#   vpn.sh down   disconnects and deletes the configuration
#
# WIREGUARD is a wg-quick configuration, including the private key. It exists only in the environment and in one file that only this user can read.
set -euo pipefail

folder=$RUNNER_TEMP/vpn
file=$folder/quorate.conf

case ${1-} in
up)
  [ -n "${WIREGUARD-}" ] || exit 0
  mkdir -m 0700 "$folder"
  (umask 077 && printf '%s\n' "$WIREGUARD" >"$file")
  if ! command -v wg-quick >/dev/null; then
    sudo apt-get update -qq
    sudo apt-get install -y -qq --no-install-recommends wireguard-tools
  fi
  sudo wg-quick up "$file"
  touch "$folder/entered"
  ;;
down)
  [ -e "$file" ] || exit 0
  # Always delete the configuration, but still fail the step if disconnecting fails.
  trap 'rm -rf "$folder"' EXIT
  [ ! -e "$folder/entered" ] || sudo wg-quick down "$file"
  ;;
*)
  echo "usage: vpn.sh up | down" >&2
  exit 2
  ;;
esac
