# The encryption keys of Proxmox Backup Server storages. None is ever deleted, because a backup may need it.

# $1 key file. Prints its fingerprint as Proxmox VE lists it for a backup; see fingerprintBackupKey. A file that is no key gets its SHA-256.
print_key_fingerprint() {
  # shellcheck disable=SC2016 # Perl's own variables
  perl -e '
    open(my $file, "<", $ARGV[0]) or die "$ARGV[0]: $!\n";
    local $/;
    my $text = <$file> // "";
    my ($hex) = $text =~ /"fingerprint"\s*:\s*"([0-9a-fA-F:]{2,95})"/;
    if (!defined $hex) {
      require Digest::SHA;
      require MIME::Base64;
      my $key = MIME::Base64::decode_base64($text =~ /"data"\s*:\s*"([^"]*)"/ ? $1 : "");
      my ($round, $id) = ("_id_key\0\0\0\1", "\0" x 32);
      $id ^= $round = Digest::SHA::hmac_sha256($round, $key) for 1 .. 10;
      $hex = Digest::SHA::sha256_hex(length $key == 32 ? Digest::SHA::sha256("Proxmox Backup Encryption Key Fingerprint") . $id : $text);
    }
    print join(":", lc($hex) =~ /[^:]{2}/g), "\n"' "$1"
}

# $1 a file that is about to be replaced or removed. If it is a key, copies it to /etc/pve/priv/storage/FINGERPRINT.enc.
keep_backup_key() {
  case $1 in */priv/storage/*.enc) [ -f "$1" ] || return 0 ;; *) return 0 ;; esac
  key_name=$(print_key_fingerprint "$1") || return 1
  key_name=$R/etc/pve/priv/storage/$key_name
  key_copy=$key_name.enc key_count=1
  # A damaged file may state the fingerprint of an intact one.
  while [ -e "$key_copy" ]; do
    { key_text=$(cat "$1") && copy_text=$(cat "$key_copy"); } || return 1
    [ "$key_text" != "$copy_text" ] || return 0
    key_count=$((key_count + 1))
    key_copy=$key_name.$key_count.enc
  done
  mkdir -p "${key_copy%/*}" && tee "$key_copy.new" <"$1" >/dev/null && mv -fT "$key_copy.new" "$key_copy" && cmp -s "$1" "$key_copy"
}
