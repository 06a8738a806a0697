# Key pairs that are generated on this host. The private keys never leave it. They belong to no generation, so they survive rollback, discarding and pruning.

# $1 key ID. Sets key_id and key_file.
select_key() {
  case $1 in *[!A-Za-z0-9._-]* | .* | '') refuse input 'invalid key name' ;; esac
  key_id=$1
  key_file=$S/keys/$1.pem
}

# Input: key ID [PATH] for RSA, or x25519 ID [PATH]. PATH is a hand-made key that a daemon already uses, and that is imported. Generates the missing keys. Each
# is generated once, and is synced to disk before it is reported.
verb_keys() {
  check_fence
  ensure_temp_dir
  while IFS=$TAB read -r asked_kind asked_key asked_path; do
    select_key "$asked_key"
    lock
    key_is_imported=no
    [ -e "$key_file" ] || generate_key "$asked_path" || refuse key "the key $key_id cannot be generated: $(print_excerpt "$T/err")"
    unlock
    [ "$key_is_imported" = no ] || record imported "$key_id"
    show_key
  done
}

# $1 path of a key to import, or empty. RSA keys are PKCS#1, because some daemons read nothing else. A partial file from a killed run is overwritten.
generate_key() {
  [ -d "$S/keys" ] || { mkdir "$S/keys" && sync "$S"; } 2>"$T/err" || return 1
  if [ "$asked_kind" = x25519 ]; then
    { [ -n "$1" ] && is_x25519 "$R$1" && cp "$R$1" "$key_file.tmp" && key_is_imported=yes; } || openssl rand -base64 -out "$key_file.tmp" 32
  else
    { [ -n "$1" ] && import_rsa_key "$R$1" && key_is_imported=yes; } || openssl genrsa -traditional -out "$key_file.tmp" 2048
  fi >/dev/null 2>"$T/err" </dev/null || return 1
  commit_temp_files "$key_file" 2>"$T/err"
}

# $1 file. Fails unless it holds an RSA key without a passphrase and with at least 2048 bits, which makes a public key of 270 bytes.
import_rsa_key() {
  openssl rsa -traditional -passin pass: -in "$1" -out "$key_file.tmp" >/dev/null 2>&1 </dev/null &&
    [ "$(openssl rsa -in "$key_file.tmp" -RSAPublicKey_out -outform DER 2>/dev/null </dev/null | wc -c)" -ge 270 ]
}

# $1 file. An X25519 key is 32 bytes in base64. Sets key_line.
is_x25519() {
  IFS= read -r key_line <"$1" && [ "${#key_line}" -eq 44 ]
}

# Reports the public key, and only the hash of the private key.
show_key() {
  hash_file "$key_file"
  if [ "$content" = absent ]; then
    record key "$key_id" absent
    return
  fi
  if is_x25519 "$key_file"; then
    # Prefix the raw key with the PKCS#8 header for X25519 (RFC 8410).
    key_public=$(printf '%s\n' MC4CAQAwBQYDK2VuBCIEIA== "$key_line" | base64 -d | openssl pkey -inform DER -pubout -outform DER 2>/dev/null | tail -c 32 | base64)
  else
    key_public=$(openssl rsa -in "$key_file" -RSAPublicKey_out -outform DER 2>/dev/null </dev/null | base64 -w0)
  fi
  [ -n "$key_public" ] || refuse key "$key_file contains no key that openssl can read"
  record key "$key_id" "$content" "$key_public"
}
