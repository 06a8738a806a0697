#!/bin/sh
# Written by quorate: edit the lab, not this file.
# Gives this node's web interface the certificate in the folder that pveproxy-certificate.conf names.
# Without that file, it restores the certificate that the web interface had before.
set -eu
root=${QUORATE_ROOT-}
conf=$root/etc/quorate/pveproxy-certificate.conf
# A removal or rollback deletes this script before it runs its actions, and then runs this copy.
copy=$root/var/lib/quorate/pveproxy-certificate.sh
pve=$root/etc/pve
current=$pve/local/pveproxy-ssl

fail() {
  echo "$1" >&2
  exit 1
}

# The state is in /etc/pve, so that it outlasts a reinstallation of the node, as the certificate does.
find_state() {
  [ -e "$pve/.version" ] || fail '/etc/pve is not mounted, so the certificate of the web interface is unchanged'
  state=$pve/priv/quorate-pveproxy/$(basename "$(readlink "$pve/local")")
}

need_quorum() {
  { mkdir -p "$state" && true >"$state/writable" && rm "$state/writable"; } 2>/dev/null ||
    fail '/etc/pve is read-only without quorum, so the certificate of the web interface is unchanged'
}

# $1 a certificate file.
fingerprint() { openssl x509 -in "$1" -noout -fingerprint -sha256 2>/dev/null; }
is_unexpired() { openssl x509 -in "$1" -noout -checkend 0 >/dev/null 2>&1; }
was_installed_by_quorate() { found=$(fingerprint "$1") && grep -qsxF "$found" "$state/installed"; }

# Renames the saved certificate, so that it is kept but never restored.
archive_previous() {
  [ ! -e "$state/previous" ] || mv "$state/previous" "$state/archived-$(date -u +%Y%m%dT%H%M%S.%N)"
}

save_foreign_certificate() {
  [ -e "$current.pem" ] && ! was_installed_by_quorate "$current.pem" || return 0
  cmp -s "$current.pem" "$state/previous/pveproxy-ssl.pem" || archive_previous
  mkdir -p "$state/previous"
  for suffix in key pem; do
    [ ! -e "$current.$suffix" ] || cat "$current.$suffix" >"$state/previous/pveproxy-ssl.$suffix"
  done
}

# $1 chain, $2 key. pveproxy finishes its open connections with the old certificate.
set_certificate() { pvenode cert set "$1" "$2" --force 1 --restart 1 >/dev/null; }

# $1 the folder of an ACME certificate, which has no files before its first order.
install_certificate() {
  is_unexpired "$1/fullchain.pem" || return 0
  ! grep -qsE '^(acmedomain[0-9]+:|acme:.*domains=)' "$pve/local/config" ||
    fail 'Proxmox VE orders a certificate for this node itself. Remove its domains under System > Certificates > ACME'
  find_state
  need_quorum
  save_foreign_certificate
  was_installed_by_quorate "$1/fullchain.pem" || fingerprint "$1/fullchain.pem" >>"$state/installed"
  set_certificate "$1/fullchain.pem" "$1/privkey.pem"
}

restore_certificate() {
  find_state
  [ -e "$state/installed" ] || return 0
  need_quorum
  previous=$state/previous/pveproxy-ssl
  if was_installed_by_quorate "$current.pem"; then
    if is_unexpired "$previous.pem" && [ -e "$previous.key" ]; then
      set_certificate "$previous.pem" "$previous.key"
      rm -r "$state/previous"
    else
      pvenode cert delete 1 >/dev/null
    fi
  fi
  archive_previous
  rm "$state/installed"
  rmdir "$state" "${state%/*}" 2>/dev/null || true
}

if [ -e "$conf" ]; then
  cmp -s "$0" "$copy" || cp "$0" "$copy"
  install_certificate "$root$(cat "$conf")"
else
  restore_certificate
  rm -f "$copy"
fi
