import { noEffect, type ManagedFile, type Host, type Lab, type LabPath } from '../renderer.ts'
import { defineFile } from './model/defaults.ts'

/** Whether the host is a Proxmox VE container, in which Proxmox VE rewrites some files at every start. */
export function isProxmoxContainer(lab: Lab, { guest }: Host): boolean {
  return guest?.type === 'lxc' && lab.hosts[guest.node]?.platform === 'proxmox'
}

/**
 * Returns the marker file that stops Proxmox VE from rewriting a file in a container's /etc at the next start (pct(1),
 * "Guest Operating System Configuration").
 */
export function renderPveIgnoreMarkerFile(name: 'hosts' | 'resolv.conf', from: readonly LabPath[]): ManagedFile {
  return defineFile({
    path: `/etc/.pve-ignore.${name}`,
    text: [`# Written by quorate: /etc/${name} is quorate's, and Proxmox VE leaves it alone.\n`],
    from,
    onChange: noEffect,
  })
}
