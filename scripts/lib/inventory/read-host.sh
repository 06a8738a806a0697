#!/bin/sh
# Reports the requested files of a running host. It is read-only and never executes anything that it finds.
#
# Like the deployment's host.sh, this script is sent to the standard input of `sh -s`, followed by "main TEXT". The first line of TEXT is "read", followed by "path
# PATTERN" and "needs PATH" lines and finally "end". The response consists of lines of non-empty, tab-separated fields, and its last line is "end".

set -u
LC_ALL=C
export LC_ALL

R=${QUORATE_ROOT-}
TAB='	'
NL='
'
# On a real host, PATH is sshd's compiled-in default, which may lack the sbin directories.
[ -n "$R" ] || PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin
export PATH

# Size limits in bytes, per file and in total.
most_of_file=262144
most_of_all=16777216
read_so_far=0

record() {
  printf '%s' "$1"
  shift
  for field; do printf '\t%s' "$field"; done
  printf '\n'
}

# $1 is the path of a host file as this shell sees it.
tell() {
  # A glob without matches expands to itself.
  [ -e "$1" ] || [ -L "$1" ] || return 0
  path=${1#"$R"}
  case $path in *[!A-Za-z0-9._@:+/-]*)
    record unread "$(printf '%s' "$path" | base64 -w0)" name
    return
    ;;
  esac
  [ ! -L "$1" ] || { record unread "$(printf '%s' "$path" | base64 -w0)" link && return; }
  [ -f "$1" ] || return 0
  facts=$(stat -c '%s %a %U:%G' -- "$1") || return 0
  size=${facts%% *}
  read_so_far=$((read_so_far + size))
  if [ "$size" -gt "$most_of_file" ] || [ "$read_so_far" -gt "$most_of_all" ]; then
    record unread "$(printf '%s' "$path" | base64 -w0)" size
    return
  fi
  bytes=$(base64 -w0 <"$1") || { record unread "$(printf '%s' "$path" | base64 -w0)" denied && return; }
  access=${facts#* }
  record file "$path" "${access% *}" "${access#* }" "${bytes:--}"
}

# $1 is the request text.
main() {
  set -f
  IFS=$NL
  # shellcheck disable=SC2086 # One word a line.
  set -- $1
  set +f
  # Disables word splitting, so that any file name stays one word.
  IFS=
  for line; do
    case $line in "path$TAB"*)
      # shellcheck disable=SC2231 # It is a pattern.
      for file in $R${line#"path$TAB"}; do tell "$file"; done
      ;;
    "needs$TAB"*) [ -e "$R${line#"needs$TAB"}" ] || record missing "${line#"needs$TAB"}" ;;
    esac
  done
  for link in "$R"/etc/systemd/system/*.wants/*; do
    [ ! -L "$link" ] || record enabled "${link##*/}"
  done
  [ ! -d "$R/etc/pve" ] || record proxmox yes
  # "2: eth0    inet 10.0.1.11/24 brd …"
  ip -o addr show 2>/dev/null </dev/null | while IFS=' ' read -r _ name _ address _; do
    case $name:$address in lo:127.* | lo:::1/*) continue ;; esac
    case $name in *[!A-Za-z0-9._-]*) ;; *) record address "$name" "${address:--}" ;; esac
  done
  host_name=$(cat "$R/etc/hostname" 2>/dev/null) || [ -n "$R" ] || host_name=$(uname -n)
  case ${host_name%%.*} in '' | *[!A-Za-z0-9-]*) ;; *) record hostname "${host_name%%.*}" ;; esac
  debian=
  [ ! -r "$R/etc/debian_version" ] || IFS= read -r debian <"$R/etc/debian_version"
  record debian "${debian:--}"
  distribution=$(sed -n 's/^ID="\{0,1\}\([a-z0-9._-]*\).*/\1/p' "$R/etc/os-release" 2>/dev/null | head -n 1)
  [ -z "$distribution" ] || record distribution "$distribution"
  # Lists package conffiles, because unmodified ones are not user configuration.
  status=$R/var/lib/dpkg/status
  [ ! -r "$status" ] || awk '/^Conffiles:/ { on = 1; next } /^[^ ]/ { on = 0 } on && $1 ~ /^\/etc\// { print "packaged\t" $1 "\t" $2 }' "$status"
  record end
}
