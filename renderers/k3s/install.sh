#!/bin/sh
# Without arguments: prints the version of k3s. Else $1 a version, $2 its unit, then the checksums that its program may have: brings it, and restarts it.
set -eu
k3s=${QUORATE_ROOT-}/usr/local/bin/k3s
version_of() { "$1" --version | grep -om 1 'v1\.[^ ]*'; }

# The old program is kept until the new one has started, and until then it counts.
if [ $# -eq 0 ]; then
  if [ -e "$k3s.old/k3s" ]; then version_of "$k3s.old/k3s"; else version_of "$k3s"; fi
  exit
fi
version=$1 unit=$2
shift 2
case $(uname -m) in x86_64) file=k3s ;; aarch64) file='k3s-arm64' ;; *) file='k3s-armhf' ;; esac
trap 'rm -rf "$k3s.new"' EXIT
mkdir -p "$k3s.new"
curl --fail --silent --show-error --location --max-time 1800 --output "$k3s.new/k3s" "https://github.com/k3s-io/k3s/releases/download/$version/$file"
sum=$(sha256sum <"$k3s.new/k3s")
case " $* " in
*" ${sum%% *} "*) chmod 0755 "$k3s.new/k3s" ;;
*) echo "$file has the checksum ${sum%% *}, which services/k3s.yaml does not name" && exit 1 ;;
esac
mkdir -p "$k3s.old"
[ -e "$k3s.old/k3s" ] || ln "$k3s" "$k3s.old/k3s"
sync "$k3s.new/k3s"
mv "$k3s.new/k3s" "$k3s"
systemctl restart "$unit.service"
rm -r "$k3s.old"
