/** Three nodes with corosync over WireGuard, and three containers with backups, of which the one on pve3 has HA. */
import { bootLab, lanLab, writeLab, type ProxmoxNodes } from './nodes.ts'
import { createLabUser, type LabUser } from './user.ts'

export const formatNetworks = (mtu: number) =>
  `${lanLab(3)['networks.yaml']}mesh: { carrier: wireguard, subnets: [10.4.0.0/24], mtu: ${mtu} }\n`
const formatNode = (id: number) => `${lanLab(3)[`nodes/pve${id}.yaml`]}  mesh: 10.4.0.${id}\n`
const proxmox = `version: 9
storage:
  local-zfs: { zfspool: rpool/data, content: [images, rootdir] }
  safe: { dir: /mnt/rehearsal, shared: true, content: [backup] }
`

export const findNode = (vmid: number) => `pve${(vmid % 3) + 1}`
export function formatGuest(vmid: number, keys: object = {}): Record<string, string> {
  const create = { disk: '1GiB', storage: 'local-zfs' }
  const guest = { type: 'lxc', vmid, node: findNode(vmid), addresses: { lan: `192.0.2.${vmid}` }, create, ...keys }
  return { [`guests/guest${vmid}.yaml`]: JSON.stringify(guest) }
}

export async function deployEverydayLab(): Promise<{ readonly user: LabUser; readonly nodes: ProxmoxNodes }> {
  const user = await createLabUser(null)
  writeLab(user.lab, {
    ...lanLab(3),
    ...Object.fromEntries([1, 2, 3].map((id) => [`nodes/pve${id}.yaml`, formatNode(id)])),
    'networks.yaml': formatNetworks(1420),
    'services/corosync.yaml': 'cluster: bed\nlinks: [mesh]\n',
    'services/hosts.yaml': 'network: lan\n',
    'services/proxmox.yaml': proxmox,
    'services/wireguard.yaml': 'over: lan\nnetworks: { mesh: { port: 51820 } }\n',
  })
  const nodes = await bootLab(user.lab)
  await user.trust(nodes)
  user.commit({
    'services/proxmox.yaml': `${proxmox}backups: { storage: safe }\n`,
    ...formatGuest(102, { backup: 'daily' }),
    ...formatGuest(103, { backup: 'daily' }),
    ...formatGuest(104, { backup: 'daily', survives: { node: '15m' } }),
  })
  await user.quorate('deploy --apply --adopt --accept-outage watchdog')

  const backUp = (vmid: number) => `vzdump ${vmid} --storage safe --mode snapshot --compress zstd`
  await Promise.all([102, 103, 104].map((vmid) => nodes.until(findNode(vmid), backUp(vmid), 300)))
  for (const job of ['104-0', '104-1']) await nodes.until('pve3', `pvesr run --id ${job}`, 400)
  await nodes.until('pve1', "ha-manager status | grep 'ct:104 (pve3, started)'", 120)
  return { user, nodes }
}
