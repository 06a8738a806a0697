/** Reports the guests whose backups go to a storage that cannot be read without them. */
import {
  hostLabPath,
  serviceDefinition,
  serviceLabPath,
  warningFinding,
  type Finding,
  type Lab,
} from '../../renderer.ts'
import { findBackupInterval } from '../../shared/model/backup-interval.ts'
import { listBackupServers } from '../guests/guest-dependencies.ts'
import type { ProxmoxService } from '../schema.ts'

export function findSelfBackupProblems(lab: Lab): readonly Finding[] {
  const { storage, all = false, exclude = [] } = serviceDefinition<ProxmoxService>(lab, 'proxmox')?.backups ?? {}
  const servers = listBackupServers(lab)
  const covered = servers.filter((host) => findBackupInterval(lab, host) !== undefined)
  const toExclude = covered.filter(
    ({ name, tags, guest }) => all && ![name, guest.vmid, ...tags].some((each) => exclude.includes(each)),
  )
  // A name may look like a number or a boolean to YAML.
  const entries = [...exclude, ...toExclude.map(({ name }) => name)].map((each) =>
    typeof each === 'string' && /^(?:[^a-z]|(?:true|false|null)$)/.test(each) ? `'${each}'` : each,
  )
  return covered.map((host) => {
    const { name, guest } = host
    const reason = host === servers[0] ? `${name} itself serves` : `needs a storage of ${name}`
    const message = `${name} is backed up to "${storage}", which ${reason}, so its backups cannot be read once it is lost`
    const steps = [
      ...(guest.backup === undefined ? [] : [`write  backup: null  in guests/${name}.yaml`]),
      ...(toExclude.includes(host)
        ? [`write  exclude: [${entries.join(', ')}]  under "backups" in services/proxmox.yaml`]
        : []),
    ]
    const at = guest.backup === undefined ? serviceLabPath('proxmox', 'backups', 'all') : hostLabPath(host, 'backup')
    const help = `${steps.join(', and ')}; back ${name} up to another storage with a job of your own`
    return { ...warningFinding('backup-into-itself', at, message, help), subject: name }
  })
}
