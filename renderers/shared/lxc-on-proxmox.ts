import type { File, Host, Lab, Place } from '../renderer.ts'

/** Whether Proxmox VE writes files into the host at each of its starts. */
export function isContainerOfProxmox(lab: Lab, { guest }: Host): boolean {
  return guest?.type === 'lxc' && lab.hosts[guest.node]?.platform === 'proxmox'
}

/** What keeps Proxmox VE from writing a file of a container's /etc anew at its next start (pct(1), "Guest Operating System Configuration"). */
export function keptFromProxmox(name: 'hosts' | 'resolv.conf', from: readonly Place[]): File {
  return {
    path: `/etc/.pve-ignore.${name}`,
    mode: '0644',
    owner: 'root:root',
    store: 'disk',
    text: [`# Written by quorate: /etc/${name} is quorate's, and Proxmox VE leaves it alone.\n`],
    from,
    onChange: { acts: [], interrupts: [], maxSeconds: 0 },
  }
}
