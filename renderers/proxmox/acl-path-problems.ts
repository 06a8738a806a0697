import type { Lab } from '../renderer.ts'
import { formatDidYouMean } from '../shared/did-you-mean.ts'
import type { Reporter } from '../shared/model/findings.ts'
import { selectGuestsByNameOrTag, listLabGuests } from './definition.ts'
import type { ProxmoxService } from './schema.ts'

/**
 * The paths on which Proxmox VE checks permissions (pve-access-control 9.1.1, AccessControl.pm check_path). The parser
 * accepts other paths too, but they grant nothing. Anything below /sdn is allowed, because each release adds paths
 * there.
 */
const validAclPath =
  /^\/(?:access(?:\/(?:groups|realm)(?:\/[^/]+)?)?|(?:nodes|storage)(?:\/[^/]+)?|pool(?:\/[^/]+){0,3}|mapping(?:\/[^/]+){0,2}|sdn(?:\/.+)?|vms(?:\/[1-9]\d{2,})?)?$/

/** Reports roles that are assigned on a path that does not exist. */
export function checkAclPaths(report: Reporter, { access = [] }: ProxmoxService, lab: Lab): void {
  for (const [index, { path }] of access.entries()) {
    if (validAclPath.test(path)) continue
    const [, name] = /^\/vms\/([^/]+)$/.exec(path) ?? []
    if (name === undefined) {
      const message = `"${path}" is not a valid permission path in Proxmox VE, so this entry would grant nothing`
      const help =
        'write /, or a path like /nodes/pve1, /pool/desktops, /storage/local, /vms/106, /access/groups/admins'
      report.at(index, 'path').error('path-of-nothing', message, help)
    } else {
      const message = `Proxmox VE identifies guests by VMID, so an entry for "${path}" would grant nothing`
      report.at(index, 'path').error('path-with-name', message, suggestVmidPath(lab, name))
    }
  }
}

function suggestVmidPath(lab: Lab, name: string): string {
  const vmidPaths = selectGuestsByNameOrTag(lab, [name]).map(({ guest }) => `/vms/${guest.vmid}`)
  if (vmidPaths.length === 1) return `write ${vmidPaths.join('')}`
  if (vmidPaths.length > 1)
    return `write an entry for each of ${vmidPaths.join(', ')}, or add the guests to a pool and write /pool/NAME`
  const guests = listLabGuests(lab).map((host) => host.name)
  return `write the VMID, for example /vms/106; ${formatDidYouMean(name, guests, 'guest')}`
}
