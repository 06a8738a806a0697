#!/bin/sh
# Without arguments: prints the version of k3s.
# VERSION UNIT CHECKSUM…: replaces the binary, and restarts the unit.
# VERSION --new CHECKSUM…: installs k3s on a host that has none, and starts nothing. Exits with 10 if the download fails, and with 11 for a wrong checksum.
set -eu
k3s=${QUORATE_ROOT-}/usr/local/bin/k3s
version_of() { "$1" --version | grep -om 1 'v1\.[^ ]*'; }

download() {
  case $(uname -m) in x86_64) file=k3s ;; aarch64) file='k3s-arm64' ;; *) file='k3s-armhf' ;; esac
  mkdir -p "$k3s.new" &&
    curl --fail --silent --show-error --location --connect-timeout 30 --speed-time 120 --max-time 1800 --output "$k3s.new/k3s" "https://github.com/k3s-io/k3s/releases/download/$version/$file"
}

verify() {
  sum=$(sha256sum <"$k3s.new/k3s")
  case " $* " in
  *" ${sum%% *} "*) chmod 0755 "$k3s.new/k3s" ;;
  *) echo "$file has the checksum ${sum%% *}, which services/k3s.yaml does not name" && return 1 ;;
  esac
}

# $1 unit, $2 role. A unit that the host already has stays.
add_unit() {
  state=$(systemctl show --property=LoadState --value "$1")
  [ "$state" = not-found ] || return 0

  path=${QUORATE_ROOT-}/etc/systemd/system/$1
  cat >"$path.new" <<UNIT
# Installed once by quorate. Change it with a drop-in.
[Unit]
Description=k3s $2
After=network-online.target
Wants=network-online.target

[Service]
# A container cannot load modules, and relies on those of its node.
ExecStartPre=-/sbin/modprobe -a overlay br_netfilter
ExecStart=/usr/local/bin/k3s $2
EnvironmentFile=-/etc/systemd/system/$1.env

# k3s reports that it is ready once the API answers, which may have to wait for other servers.
Type=notify
TimeoutStartSec=infinity
Restart=always
RestartSec=5

# Pods have their own cgroups and limits, and outlive a restart of k3s.
Delegate=yes
KillMode=process
TasksMax=infinity
LimitNPROC=infinity
LimitNOFILE=1048576

[Install]
WantedBy=multi-user.target
UNIT
  sync "$path.new"
  mv "$path.new" "$path"
  sync "${path%/*}"
}

install_new() {
  [ ! -e "$k3s" ] || return 0
  for other in /usr/bin/k3s /opt/bin/k3s; do
    [ -e "${QUORATE_ROOT-}$other" ] || continue
    echo "k3s is already installed as $other; to use it, run this on the host: ln -s $other /usr/local/bin/k3s"
    exit 1
  done

  download || exit 10
  verify "$@" || exit 11

  # The host gets both units, because its role may change. A step enables one of them.
  add_unit k3s.service server
  add_unit k3s-agent.service agent
  systemctl daemon-reload

  # The binary comes last, because it marks the installation as complete.
  sync "$k3s.new/k3s"
  mv "$k3s.new/k3s" "$k3s"
  sync "${k3s%/*}"
}

upgrade() {
  download
  verify "$@"

  mkdir -p "$k3s.old"
  [ -e "$k3s.old/k3s" ] || ln "$k3s" "$k3s.old/k3s"
  sync "$k3s.new/k3s"
  mv "$k3s.new/k3s" "$k3s"
  systemctl restart "$unit.service"
  rm -r "$k3s.old"
}

if [ $# -eq 0 ]; then
  [ -e "$k3s" ] || { echo 'k3s is not installed; deploy the lab first' >&2 && exit 1; }
  # The old program is kept until the new one has started, and until then it counts.
  if [ -e "$k3s.old/k3s" ]; then version_of "$k3s.old/k3s"; else version_of "$k3s"; fi
  exit
fi

version=$1 unit=$2
shift 2
trap 'rm -rf "$k3s.new"' EXIT
if [ "$unit" = --new ]; then install_new "$@"; else upgrade "$@"; fi
