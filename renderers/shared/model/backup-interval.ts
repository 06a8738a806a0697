import type { Host, Lab } from './lab.ts'

interface BackupSelection {
  readonly backups?: { readonly all?: boolean; readonly exclude?: readonly (string | number)[] }
}

/** How often the lab's jobs back the guest up. Its own "backup" wins over "backups" in services/proxmox.yaml. */
export function findBackupInterval(lab: Lab, { name, tags, guest }: Host): 'daily' | 'weekly' | undefined {
  if (guest === null || guest.backup !== undefined) return guest?.backup
  const { all = false, exclude = [] } = (lab.services['proxmox'] as BackupSelection | undefined)?.backups ?? {}
  return all && ![name, guest.vmid, ...tags].some((each) => exclude.includes(each)) ? 'daily' : undefined
}
