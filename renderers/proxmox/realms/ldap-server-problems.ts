import {
  selectServiceHosts,
  serviceDefinition,
  serviceLabPath,
  warningFinding,
  type Finding,
  type Lab,
} from '../../renderer.ts'
import type { ProxmoxService } from '../schema.ts'

/** Finds realms that cannot connect to the lab's own LDAP servers, which accept only LDAPS. */
export function findRealmsWithoutLdaps(lab: Lab, { realms = {} }: ProxmoxService): readonly Finding[] {
  const slapd = serviceDefinition<{ readonly hosts: readonly string[]; readonly network: string }>(lab, 'slapd')
  if (slapd === null) return []
  const ownServers = selectServiceHosts(lab, slapd.hosts).flatMap(({ name, addresses }) => [
    name,
    `${name}.${lab.domain}`,
    ...(addresses[slapd.network]?.addresses.map(({ ip }) => ip) ?? []),
  ])
  return Object.entries(realms).flatMap(([name, { servers = [], mode = 'ldaps', port = 636 }]) => {
    const server = servers.find((each) => ownServers.includes(each))
    if (server === undefined || (mode === 'ldaps' && port === 636)) return []
    const at = serviceLabPath('proxmox', 'realms', name, mode === 'ldaps' ? 'port' : 'mode')
    const message = `logins to "${name}" would fail, because slapd on ${server} accepts only LDAPS on port 636`
    return [warningFinding('realm-needs-ldaps', at, message, 'remove "mode" and "port"')]
  })
}
