/** The Debian packages that labs need and that a Proxmox VE installation lacks. */
import { mkdirSync } from 'node:fs'
import { join } from 'node:path'
import type { PveNodeRootfsImage } from '../../../scripts/lib/rehearsal/node-image/image.ts'
import { runProcessOrThrow } from '../../../scripts/lib/rehearsal/run-process.ts'
import { useOnlyArchiveScript } from '../../tools/debian-archive.ts'

const preinstalledPackages: readonly string[] = [
  'corosync-qdevice',
  'corosync-qnetd',
  'dehydrated',
  'haproxy',
  'keepalived',
  'sudo',
  'tinc',
  'wireguard-go',
  'wireguard-tools',
]

/** The local archive has these, and the node image must not. */
export const extraPackages: readonly string[] = [
  ...preinstalledPackages,
  'dnsmasq',
  'nut-client',
  'nut-server',
  'prometheus',
  'prometheus-alertmanager',
  'prometheus-node-exporter',
  'slapd',
]

/** The archive also has these for the guests, whose template or cloud image lacks them. */
export const guestPackages: readonly string[] = [
  'chrony',
  'curl',
  'etcd-client',
  'etcd-server',
  'ldap-utils',
  'libnss-ldapd',
  'libpam-ldapd',
  'nftables',
  'nslcd',
  'qemu-guest-agent',
]

/** Where a node sees the local archive. */
export const archiveMountPoint: string = '/srv/debian'

/**
 * Returns the image with a layer on top, in which the packages are installed. The image itself is not modified.
 * `folder` is an empty folder for the layer.
 */
export async function preinstallExtraPackages(
  image: PveNodeRootfsImage,
  archive: string,
  folder: string,
): Promise<PveNodeRootfsImage> {
  const [upper, work, root] = [join(folder, 'upper'), join(folder, 'work'), join(folder, 'root')]
  for (const path of [upper, work, root]) mkdirSync(path)
  const install = `${useOnlyArchiveScript(archiveMountPoint)}
    printf '#!/bin/sh\\nexit 101\\n' >/usr/sbin/policy-rc.d; chmod +x /usr/sbin/policy-rc.d
    apt-get update; apt-get install --yes --no-install-recommends ${preinstalledPackages.join(' ')}
    rm /usr/sbin/policy-rc.d /etc/apt/sources.list`
  const enter = `mount -t overlay layer -o "$1" "$2"; cd "$2"; mkdir -p .${archiveMountPoint}
    mount --bind -o ro "$3" .${archiveMountPoint}; mount --rbind /dev dev; mount -t proc proc proc
    exec chroot . env -i PATH=/usr/sbin:/usr/bin DEBIAN_FRONTEND=noninteractive sh -ec "$4"`
  const layers = `lowerdir=${image.folder},upperdir=${upper},workdir=${work}`
  await runProcessOrThrow(['unshare', '--mount', 'sh', '-ec', enter, 'sh', layers, root, archive, install])
  // A machine uses this as the "lowerdir" option of its own overlay.
  return { ...image, folder: `${upper}:${image.folder}` }
}
