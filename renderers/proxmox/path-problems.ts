import { mistake, servicePlace, type Finding, type Lab } from '../renderer.ts'
import { remedyForName } from '../shared/nearest.ts'
import { guestsOf } from './guests/guests-of.ts'
import type { ProxmoxService } from './schema.ts'

/**
 * Paths that are ever asked for a role: read in pve-access-control 9.1.1, AccessControl.pm check_path. The file's reader takes any other one too, and
 * nobody gets a right by it. What there is below /sdn grows with every release.
 */
const asked =
  /^\/(?:access(?:\/(?:groups|realm)(?:\/[^/]+)?)?|(?:nodes|storage)(?:\/[^/]+)?|pool(?:\/[^/]+){0,3}|mapping(?:\/[^/]+){0,2}|sdn(?:\/.+)?|vms(?:\/[1-9]\d{2,})?)?$/

/** Roles on a path where nothing is. */
export function pathProblems(lab: Lab, { access = [] }: ProxmoxService): readonly Finding[] {
  return access.flatMap(({ path }, index) => {
    if (asked.test(path)) return []
    const at = servicePlace('proxmox', 'access', index, 'path')
    const [, name] = /^\/vms\/([^/]+)$/.exec(path) ?? []
    if (name === undefined) {
      const help =
        'write /, or a path like /nodes/pve1, /pool/desktops, /storage/local, /vms/106, /access/groups/admins'
      return [
        mistake('path-of-nothing', at, `Proxmox VE has nothing at "${path}", and would give nobody a right`, help),
      ]
    }
    const message = `Proxmox VE knows guests by their numbers, and would give nobody a right on "${path}"`
    return [mistake('path-with-name', at, message, numbersOf(lab, name))]
  })
}

function numbersOf(lab: Lab, name: string): string {
  const meant = guestsOf(lab, [name]).map(({ guest }) => `/vms/${guest.vmid}`)
  if (meant.length === 1) return `write ${meant.join('')}`
  if (meant.length > 1) return `write an entry for each of ${meant.join(', ')}, or put them into a pool: /pool/NAME`
  const guests = Object.values(lab.hosts).flatMap((host) => (host.guest === null ? [] : [host.name]))
  return `write its number, like /vms/106; ${remedyForName(name, guests, 'guest')}`
}
