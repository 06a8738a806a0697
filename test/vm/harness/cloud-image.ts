/**
 * A cloud image with the packages of Debian 13's genericcloud image. Unlike the official one, it boots only with a BIOS,
 * and its cloud-init reads only a NoCloud drive, so that it never asks a metadata server.
 */
import { createRootDisk } from './disk.ts'
import { grubRecipe, installSystem } from './system.ts'

const packages = [
  ['linux-image-cloud-amd64', 'grub-cloud-amd64', 'init', 'e2fsprogs', 'dosfstools', 'zstd', 'linux-sysctl-defaults'],
  ['cloud-init', 'cloud-guest-utils', 'cloud-initramfs-growroot', 'openssh-server', 'ssh-import-id'],
  ['netplan.io', 'systemd-resolved', 'libnss-resolve', 'libnss-myhostname', 'netbase', 'iptables'],
  ['apparmor', 'libpam-systemd', 'polkitd', 'sudo', 'systemd-timesyncd', 'uuid-runtime'],
  ['apt-listchanges', 'apt-utils', 'ca-certificates', 'reportbug', 'unattended-upgrades', 'whiptail'],
  ['bind9-host', 'curl', 'ethtool', 'iputils-ping', 'pciutils', 'psmisc', 'socat', 'tcpdump', 'traceroute'],
  ['bash-completion', 'less', 'man-db', 'manpages', 'nano', 'screen', 'vim', 'vim-tiny', 'xz-utils'],
].flat()

const recipe = [
  '--variant=minbase',
  '--architectures=amd64',
  `--include=${packages.join(',')}`,
  ...grubRecipe,
  '--customize-hook=chroot "$1" systemctl enable systemd-networkd.service systemd-resolved.service',
  '--customize-hook=ln -sf ../run/systemd/resolve/stub-resolv.conf "$1"/etc/resolv.conf',
  // The official image changes these two settings in the main file, not in a drop-in.
  String.raw`--customize-hook=printf '%s\n' 'PasswordAuthentication no' 'ClientAliveInterval 120' >>"$1"/etc/ssh/sshd_config`,
  '--customize-hook=rm -f "$1"/etc/ssh/ssh_host_* "$1"/etc/hostname',
]

const files = {
  '/etc/cloud/cloud.cfg.d/99_nocloud.cfg': 'datasource_list: [ NoCloud, None ]\n',
  '/etc/locale.conf': 'LANG=C.UTF-8\n',
}

/** Returns the folder of the image's files, which must not be changed. */
export function cloudSystem(): Promise<string> {
  return installSystem(recipe)
}

/** Writes a raw image of 3 GiB to `path`. */
export async function createCloudImage(path: string): Promise<void> {
  await createRootDisk(path, await cloudSystem(), files)
}
