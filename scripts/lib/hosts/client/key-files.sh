# Reads and edits the files in which sshd looks for the keys of an account. Paths, lines and contents are in base64.
#
#   read USER …     Prints these lines:
#                     account USER                                   if it exists
#                     file USER read|unread shared|own PATH CONTENT  sshd may not read it, and it may be in /etc/pve
#                     node-key CONTENT                               root's own public key
#                     saved CONTENT                                  the lines that were removed earlier
#   edit EDIT …     Runs these edits in order, and stops at the first that fails:
#                     add USER PATH LINE
#                     remove USER PATH LINE
#                     store NAME COUNT PIECE …                       replaces a file in /var/lib/quorate
#
# A user controls the paths in their home, and may point them at any file. So those files are read and written as that user.

set -fu
umask 077
R=${QUORATE_ROOT-}
[ -n "$R" ] || PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin
LC_ALL=C
export LC_ALL PATH
state=$R/var/lib/quorate
pve=$(readlink -m "$R/etc/pve")

fail() {
  printf '%s\n' "$1" >&2
  exit 1
}

encode() { base64 -w0 | grep . || echo -; }
decode() { printf '%s' "$1" | base64 -d; }

# $1 user. Sets uid, gid and home. Fails if there is no such account. It can still have a file in /etc/ssh, which is root's.
select_account() {
  uid=0 gid=0 home=/
  entry=$(getent passwd "$1") || return 1
  IFS=: read -r _ _ uid gid _ home _ <<ENTRY
$entry
ENTRY
}

# $1 file, then a command, which gets the file as its last argument. root may only work in a folder that is its own and that no link leads to.
with_file() (
  file=$1
  shift
  if [ "$uid" = 0 ] || [ "${R:+${QUORATE_OWNERS-}}" = noted ]; then exec "$@" "$file"; fi
  folder=${file%/*}
  if cd -P "$folder" 2>/dev/null && [ "$(pwd -P)" = "${R:+$(readlink -f "$R")}${folder#"$R"}" ] && [ "$(stat -c %u .)" = 0 ] && [ ! -L "${file##*/}" ]; then
    exec "$@" "./${file##*/}"
  fi
  cd / && exec setpriv --reuid "$uid" --regid "$gid" --init-groups "$@" "$file"
)

# $1 user. See AuthorizedKeysFile and TOKENS in sshd_config(5).
show_account() {
  shown=' '
  select_account "$1" || {
    show_files "$1" unread /etc/ssh/authorized_keys/%u
    return
  }
  echo "account $1"
  defaults='.ssh/authorized_keys .ssh/authorized_keys2'
  configured=$(sshd -T -C "user=$1,host=localhost,addr=127.0.0.1" 2>/dev/null | sed -n 's/^authorizedkeysfile //p')
  # sshd -T fails until ssh.socket has started the daemon once.
  for name in ${configured:-$defaults /etc/ssh/authorized_keys/%u}; do show_files "$1" read "$name"; done
  # Proxmox VE merges authorized_keys.org into the cluster's file at boot (pve-cluster 9.1.6, ssh_merge_keys).
  for name in $defaults /etc/ssh/authorized_keys/%u .ssh/authorized_keys.org; do show_files "$1" unread "$name"; done
}

# $1 user, $2 read or unread, $3 a name with tokens and wildcards.
show_files() {
  [ "$3" != none ] || return 0
  pattern=$(printf '%s' "$3" | awk -v "user=$1" -v "uid=$uid" -v "home=$home" '{ gsub(/%u/, user); gsub(/%U/, uid); gsub(/%h/, home); gsub(/%%/, "%"); print }')
  case $pattern in /*) ;; *) pattern=${home%/}/$pattern ;; esac
  IFS=''
  set +f
  # shellcheck disable=SC2086 # OpenSSH 10 expands wildcards.
  set -- "$1" "$2" "$R"$pattern
  set -f
  unset IFS
  shown_user=$1 shown_use=$2
  shift 2
  for path; do
    case $shown in *" $path "*) continue ;; esac
    shown="$shown$path "
    place=own
    case $(readlink -m "$path") in "$pve"/*) place=shared ;; esac
    [ "$place" = own ] || [ -e "$pve/.version" ] || fail "${path#"$R"} cannot be read, because /etc/pve is not mounted"
    # shellcheck disable=SC2016 # that shell's own
    content=$(with_file "$path" sh -c '[ ! -f "$1" ] || [ ! -r "$1" ] || base64 -w0 <"$1"' sh) || fail "${path#"$R"} cannot be read"
    echo "file $shown_user $shown_use $place $(printf '%s' "${path#"$R"}" | encode) ${content:--}"
  done
}

# A link to another account's file is replaced with a copy, so that the other account keeps its keys. pmxcfs sets modes and owners itself.
# shellcheck disable=SC2016 # that shell's own
edit_script='set -eu
verb=$1 line=$2 pve=$3 file=$4
if grep -qsaxF -e "$line" "$file"; then [ "$verb" = remove ] || exit 0; else [ "$verb" = add ] || exit 0; fi
if [ -L "$file" ] && [ "$(stat -L -c %u "$file")" = "$(id -u)" ]; then file=$(readlink -f "$file"); fi
mkdir -p "${file%/*}"
temp=$file.quorate
rm -f "$temp"
trap "rm -f \"\$temp\"" EXIT
set -C
{
  [ ! -e "$file" ] || grep -avxF -e "$line" "$file" || [ $? -eq 1 ]
  [ "$verb" = remove ] || printf "%s\n" "$line"
} >"$temp"
case $file in "$pve"/*) ;; *) [ ! -e "$file" ] || cp --attributes-only --preserve=mode,ownership "$file" "$temp" ;; esac
sync "$temp"
mv -fT "$temp" "$file"
sync "${file%/*}"'

# $1 add or remove, $2 user, $3 path, $4 line.
edit_file() {
  path=$(decode "$3")
  select_account "$2" || [ "$path" = "/etc/ssh/authorized_keys/$2" ] || fail "the account $2 does not exist any more"
  with_file "$R$path" sh -c "$edit_script" sh "$1" "$(decode "$4")" "$pve" || fail "$path cannot be written"
  # A file that an earlier version has left, and that has only its heading now.
  case $path in /etc/ssh/authorized_keys/*) [ "$(cut -c 1-20 "$R$path" 2>/dev/null)" != '# Written by quorate' ] || rm -f "$R$path" ;; esac
}

# $1 name, $2 content.
store_file() {
  stored=$state/$1
  { mkdir -p "${stored%/*}" && decode "$2" >"$stored.tmp" && sync "$stored.tmp" && mv -fT "$stored.tmp" "$stored" && sync "${stored%/*}"; } ||
    fail "${stored#"$R"} cannot be written"
}

if [ "$1" = read ]; then
  shift
  for user; do show_account "$user"; done
  [ ! -f "$R/root/.ssh/id_rsa.pub" ] || echo "node-key $(encode <"$R/root/.ssh/id_rsa.pub")"
  [ ! -f "$state/adopted/revoked-ssh-keys" ] || echo "saved $(encode <"$state/adopted/revoked-ssh-keys")"
  echo end
  exit 0
fi

shift
while [ $# -gt 0 ]; do
  if [ "$1" = store ]; then
    name=$2 count=$3 content=''
    shift 3
    while [ "$count" -gt 0 ]; do
      content=$content$1 count=$((count - 1))
      shift
    done
    store_file "$name" "$content"
  else
    edit_file "$1" "$2" "$3" "$4"
    shift 4
  fi
done
