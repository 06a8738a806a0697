# Runs on the quorum device, which need not be a lab host and gets no state folder. Other clusters may use its corosync-qnetd, so a running daemon is never
# restarted and an existing CA is never replaced.

qnetd_database=$R/etc/corosync/qnetd/nssdb

# $1 install if a missing package may be installed, and otherwise keep. Input, if a certificate is needed: request CLUSTER REQUEST, in base64.
verb_qnetd() {
  ensure_temp_dir
  IFS=$TAB read -r _ qnetd_cluster qnetd_request
  if [ ! -f "$R/usr/bin/corosync-qnetd" ] || [ ! -f "$qnetd_database/qnetd-cacert.crt" ]; then install_qnetd "$1"; fi
  systemctl is-active --quiet corosync-qnetd.service </dev/null || systemctl enable --now corosync-qnetd.service >"$T/err" 2>&1 </dev/null ||
    refuse unit "corosync-qnetd failed to start: $(print_excerpt "$T/err")"
  [ -z "$qnetd_request" ] || sign_cluster_request
}

# The package creates the CA. apt writes to a file, so it finishes even if the connection is lost.
install_qnetd() {
  # 151B is port 5403, and 0A is the state LISTEN.
  ! grep -qs ':151B 0*:0000 0A' "$R/proc/net/tcp" "$R/proc/net/tcp6" || refuse busy "port 5403 is in use, but not by Debian's corosync-qnetd with its own CA"
  [ "$1" = install ] || refuse missing 'corosync-qnetd is not installed, and lab.yaml does not have "packages: install"'
  export DEBIAN_FRONTEND=noninteractive NEEDRESTART_MODE=l NEEDRESTART_SUSPEND=1
  {
    is_dpkg_consistent || (umask 022 && exec dpkg --force-confdef --force-confold --configure -a)
    apt_get update
    apt_get --no-remove install corosync-qnetd
  } >"$T/apt" 2>&1 </dev/null || {
    tail -n 3 "$T/apt" >"$T/err"
    refuse failed "corosync-qnetd cannot be installed: $(print_excerpt "$T/err")"
  }
}

# corosync-qnetd tells clusters apart only by their names.
sign_cluster_request() {
  ! corosync-qnetd-tool -l 2>/dev/null </dev/null | grep -qxF "Cluster \"$qnetd_cluster\":" ||
    refuse name "it already serves another cluster named \"$qnetd_cluster\""
  {
    printf '%s' "$qnetd_request" | base64 -d >"$T/request" && corosync-qnetd-certutil -s -c "$T/request" -n "$qnetd_cluster" >/dev/null </dev/null &&
      tar -C "$qnetd_database" -cf "$T/signed.tar" qnetd-cacert.crt "cluster-$qnetd_cluster.crt"
  } 2>"$T/err" || refuse failed "the certificate request cannot be signed: $(print_excerpt "$T/err")"
  record signed "$(base64 -w0 <"$T/signed.tar")"
}
