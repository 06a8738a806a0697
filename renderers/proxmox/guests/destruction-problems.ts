/** Reports the guests with "destroy" that a deployment could not find, or could not back up first. */
import { hostLabPath, runsProxmox, serviceLabPath, type Lab } from '../../renderer.ts'
import { formatDidYouMean } from '../../shared/did-you-mean.ts'
import type { Reporter } from '../../shared/model/findings.ts'
import { listLabGuests, proxmoxNodeNames, proxmoxService } from '../definition.ts'

export function checkGuestsToDestroy(report: Reporter, lab: Lab): void {
  const leaving = Object.values(lab.guestsToDestroy ?? {})
  if (leaving.length === 0) return

  const { backups, access = [] } = proxmoxService(lab) ?? {}
  const owners = new Map(listLabGuests(lab).map(({ name, guest }) => [guest.vmid, name]))
  for (const { host, finalBackup } of leaving) {
    const { name } = host
    const { vmid, node } = host.guest
    const deleteFile = `if ${name} has been destroyed already, delete guests/${name}.yaml`

    if (!runsProxmox(lab.hosts[node])) {
      const message = `${name} cannot be destroyed, because "${node}" is not a Proxmox VE node of the lab`
      const help = `${deleteFile}; otherwise, ${formatDidYouMean(node, proxmoxNodeNames(lab), 'Proxmox VE node')}`
      report.about(hostLabPath(host, 'node')).error('destroy-without-node', message, help)
    }

    if (owners.has(vmid)) {
      const message = `${name} is to be destroyed, but "${owners.get(vmid)}" has its VMID ${vmid} too`
      const help = `give ${owners.get(vmid)} another VMID (quorate next vmid); ${deleteFile}`
      report.about(hostLabPath(host, 'vmid')).error('destroy-shared-vmid', message, help)
    }
    owners.set(vmid, name)

    if (finalBackup && backups === undefined) {
      const message = `no backup storage is configured for the final backup of ${name}`
      const help = `add  backups: { storage: … }  to services/proxmox.yaml or, to lose its data for good, write  finalBackup: false  here`
      report.about(hostLabPath(host, 'destroy')).keyError('destroy-without-storage', message, help)
    }

    for (const [index, { path }] of access.entries()) {
      if (path !== `/vms/${vmid}`) continue
      const message = `this entry is not deployed, because ${name} is to be destroyed`
      const help = `remove it, because it would apply to the next guest with VMID ${vmid} once you delete guests/${name}.yaml`
      report
        .about(serviceLabPath('proxmox', 'access', index, 'path'))
        .warning('access-to-destroyed-guest', message, help)
    }
  }
}
