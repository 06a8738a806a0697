/** Three Proxmox VE nodes with one `os: other` container each, of which two must stay up. */
import { applyMergePatch, type LabValues } from '../../settings/lab-files.ts'
import { buildLanLab } from '../../definition/base-labs.ts'

const ids = [1, 2, 3]

const guestGroupLab: LabValues = {
  ...buildLanLab({ name: 'talos', platform: 'proxmox', gateway: '192.0.2.1', patchNode: () => ({ memory: '16GiB' }) }),
  ...Object.fromEntries(
    ids.map((id) => [
      `guests/cp${id}.yaml`,
      {
        type: 'lxc',
        vmid: 100 + id,
        node: `pve${id}`,
        os: 'other',
        work: 'talos',
        memory: '1GiB',
        addresses: { lan: `192.0.2.10${id}` },
        create: { template: 'debian-13-standard' },
      },
    ]),
  ),
  'services/proxmox.yaml': { version: 9 },
  'services/groups.yaml': { talos: { minimum: 2, probe: { port: 50000 } } },
}

/** Returns the lab's files with the edits merged in. */
export function editGuestGroupLab(...edits: readonly LabValues[]): LabValues {
  return edits.reduce((files, edit) => applyMergePatch(files, edit), guestGroupLab)
}

export function editEveryMember(edit: LabValues[string]): LabValues {
  return Object.fromEntries(ids.map((id) => [`guests/cp${id}.yaml`, edit]))
}

/** HA with replication for the three guests. */
export const withFailover: LabValues = {
  ...editEveryMember({ survives: { node: '15m' } }),
  'services/corosync.yaml': { cluster: 'talos', links: ['lan'] },
  'services/proxmox.yaml': { storage: { tank: { zfspool: 'tank', content: ['rootdir', 'images'] } } },
}
