# Copies the quorum device's certificates to a new node.

qdevice_folder=etc/corosync/qdevice/net

# On a member: exports the certificates. All nodes have the same ones for the quorum device (corosync-qdevice-net-certutil(8)), so a new node can use them.
cluster_certificates() {
  [ -d "$R/$qdevice_folder/nssdb" ] || return 0
  ensure_temp_dir
  tar -C "$R/$qdevice_folder" -czf "$T/nssdb.tgz" nssdb 2>"$T/err" || refuse state "cannot read the quorum device's certificates: $(print_excerpt "$T/err")"
  record certificates "$(base64 -w0 <"$T/nssdb.tgz")"
}

# On the new node: imports them, unless it already has some. Input: certificates ARCHIVE, in base64.
cluster_certify() {
  [ ! -f "$R/$qdevice_folder/nssdb/cert9.db" ] || return 0
  ensure_temp_dir
  { (umask 022 && mkdir -p "$R/$qdevice_folder") && printf '%s' "${input##*"$TAB"}" | base64 -d | tar -C "$R/$qdevice_folder" -xzpf -; } 2>"$T/err" ||
    refuse state "cannot write the quorum device's certificates: $(print_excerpt "$T/err")"
}
