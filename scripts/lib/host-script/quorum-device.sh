# Gives a node its certificates for the quorum device, and adds the device to a running cluster.
#
# The NSS database has the layout and nicknames that corosync-qdevice(8) expects. It is built in another folder and then renamed, because a node that has
# cert9.db counts as finished.

qdevice_folder=$R/etc/corosync/qdevice/net
# Has the private key and the request until the quorum device has signed it.
qdevice_pending=$qdevice_folder/pending

# On a member: exports the certificates. All nodes have the same ones for the quorum device (corosync-qdevice-net-certutil(8)), so a new node can use them.
cluster_certificates() {
  [ -d "$qdevice_folder/nssdb" ] || return 0
  ensure_temp_dir
  tar -C "$qdevice_folder" -czf "$T/nssdb.tgz" nssdb 2>"$T/err" || refuse state "cannot read the quorum device's certificates: $(print_excerpt "$T/err")"
  record certificates "$(base64 -w0 <"$T/nssdb.tgz")"
}

# On the new node: imports them, unless it already has some. Input: certificates ARCHIVE, in base64.
cluster_certify() {
  [ ! -f "$qdevice_folder/nssdb/cert9.db" ] || return 0
  ensure_temp_dir
  { create_qdevice_work_folder && printf '%s' "${input##*"$TAB"}" | base64 -d | tar -C "$qdevice_work" -xzpf - && install_qdevice_database; } 2>"$T/err" ||
    refuse state "cannot write the quorum device's certificates: $(print_excerpt "$T/err")"
}

# Sets qdevice_work to an empty folder.
create_qdevice_work_folder() {
  qdevice_work=$qdevice_folder/quorate.tmp
  (umask 022 && mkdir -p "$qdevice_folder") && rm -rf "$qdevice_work" && mkdir "$qdevice_work"
}

# An existing nssdb folder without cert9.db is kept under another name.
install_qdevice_database() {
  sync -f "$qdevice_work" && mv -T --backup=numbered "$qdevice_work/nssdb" "$qdevice_folder/nssdb" && rm -rf "$qdevice_work" "$qdevice_pending"
}

# Generates the cluster's key and a certificate request, unless an earlier run did. Input: cluster NAME. The reply includes signed.tar if an administrator has
# put it there.
cluster_request() {
  ensure_temp_dir
  IFS=$TAB read -r _ qdevice_cluster
  [ -f "$qdevice_pending/$qdevice_cluster.crq" ] || create_qdevice_request >"$T/err" 2>&1 </dev/null ||
    refuse state "cannot create a certificate request for the quorum device: $(print_excerpt "$T/err")"
  record request "$(base64 -w0 <"$qdevice_pending/$qdevice_cluster.crq")"
  [ ! -s "$qdevice_pending/signed.tar" ] || record signed "$(base64 -w0 <"$qdevice_pending/signed.tar")"
}

create_qdevice_request() {
  create_qdevice_work_folder && mkdir "$qdevice_work/nssdb" && : >"$qdevice_work/nssdb/pwdfile.txt" && head -c 64 /dev/urandom >"$T/noise" &&
    certutil -N -d "$qdevice_work/nssdb" -f "$qdevice_work/nssdb/pwdfile.txt" &&
    certutil -R -d "$qdevice_work/nssdb" -f "$qdevice_work/nssdb/pwdfile.txt" -z "$T/noise" -s "CN=$qdevice_cluster" -o "$qdevice_work/$qdevice_cluster.crq" &&
    sync -f "$qdevice_work" && rm -rf "$qdevice_pending" && mv -T "$qdevice_work" "$qdevice_pending"
}

# Imports the device's CA and the signed certificate. Input: signed NAME ARCHIVE, in base64. An unusable archive is discarded, and the request stays valid.
cluster_accept() {
  ensure_temp_dir
  IFS=$TAB read -r _ qdevice_cluster qdevice_archive
  import_signed_certificate >"$T/err" 2>&1 </dev/null || {
    rm -rf "$qdevice_pending/signed.tar" "$qdevice_folder/quorate.tmp"
    refuse certificate "the signed certificate is not usable: $(print_excerpt "$T/err")"
  }
}

# NSS lists a certificate with the trust flags "u" only if it has the private key.
import_signed_certificate() {
  create_qdevice_work_folder && cp -a "$qdevice_pending/nssdb" "$qdevice_work/" &&
    printf '%s' "$qdevice_archive" | base64 -d | tar -C "$T" -xf - qnetd-cacert.crt "cluster-$qdevice_cluster.crt" &&
    certutil -A -d "$qdevice_work/nssdb" -f "$qdevice_work/nssdb/pwdfile.txt" -n 'QNet CA' -t CT,c,c -i "$T/qnetd-cacert.crt" &&
    certutil -A -d "$qdevice_work/nssdb" -f "$qdevice_work/nssdb/pwdfile.txt" -n 'Cluster Cert' -t ,, -i "$T/cluster-$qdevice_cluster.crt" || return 1
  certutil -L -d "$qdevice_work/nssdb" | grep -q '^Cluster Cert  *u,u,u' || {
    echo 'it belongs to another request'
    return 1
  }
  install_qdevice_database
}

# Input: status, start, stop, reload, remove, record, or add followed by the lines of the device section. Reports the state before the action.
cluster_device() {
  ensure_temp_dir
  IFS=$TAB read -r device_action device_section
  device_conf=$R/etc/corosync/corosync.conf
  [ ! -f "$R/etc/pve/corosync.conf" ] || device_conf=$R/etc/pve/corosync.conf
  has_device=
  ! grep -q '^[[:space:]]*device[[:space:]]*{' "$device_conf" || has_device=yes
  [ -z "$has_device" ] || record configured
  ! systemctl is-active --quiet corosync-qdevice.service </dev/null || record running
  case $device_action in
  add) [ -n "$has_device" ] || edit_device_section "$device_section" ;;
  remove) [ -z "$has_device" ] || edit_device_section '' ;;
  record) record_restored_conf ;;
  reload) corosync-cfgtool -R ;;
  start) systemctl enable --now corosync-qdevice.service ;;
  stop) systemctl disable --now corosync-qdevice.service ;;
  esac >"$T/err" 2>&1 </dev/null || refuse state "cannot $device_action the quorum device: $(print_excerpt "$T/err")"
}

# After "add" and "remove", corosync.conf is as deployed except for a config_version that is higher by two. Records that, so that it does not count as drift.
record_restored_conf() {
  read_serial "$device_conf" config_version:
  deployed_sum=$(print_with_serial "$device_conf" config_version: $((serial_found - 2)) | sha256sum) && restored_sum=$(sha256sum <"$device_conf") || return 1
  lock
  sed "s/$TAB${deployed_sum%% *}\$/$TAB${restored_sum%% *}/" "$S/files" >"$S/files.tmp" && commit_temp_files "$S/files" && back_up_state_files
}

# $1 the lines of the new device section, separated by tabs, or nothing. Increments config_version. corosync checks the new file before it replaces the old one.
edit_device_section() {
  # Perl expands the variables.
  # shellcheck disable=SC2016
  SECTION=$1 perl -0777 -pe '
    s/^[ \t]*device[ \t]*(\{(?:[^{}]++|(?1))*\})[ \t]*\n//m;
    my $section = join "", map { "$_\n" } split /\t/, $ENV{SECTION};
    s/^[ \t]*quorum[ \t]*\{[ \t]*\n\K/$section/m && s/^[ \t]*config_version:[ \t]*\K(\d+)/$1 + 1/me or die "corosync.conf has no quorum section or config_version\n"
  ' <"$device_conf" >"$T/corosync.conf" && corosync -t -c "${T#"$R"}/corosync.conf" &&
    (umask 022 && cat "$T/corosync.conf" >"$device_conf.quorate") && sync "$device_conf.quorate" && mv -fT "$device_conf.quorate" "$device_conf"
}
