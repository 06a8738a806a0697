/** The requirement that Proxmox VE gets its user accounts from an external directory. */
import { serviceDefinition, type RequirementCheck, type Lab, type RequirementVerdict } from '../renderer.ts'
import type { ProxmoxService } from './schema.ts'

export const externalUsersCheck: RequirementCheck = {
  schema: {
    title: 'Users',
    description: 'external: Proxmox VE asks an LDAP provider who its users are (realms in services/proxmox.yaml).',
    enum: ['external'],
  },
  verdict: checkExternalUsers,
}

function checkExternalUsers(lab: Lab): RequirementVerdict {
  const realms = Object.keys(serviceDefinition<ProxmoxService>(lab, 'proxmox')?.realms ?? {})
  const found =
    realms.length === 0
      ? 'Proxmox VE knows only its own realms'
      : `Proxmox VE asks ${realms.join(', ')} who its users are`
  return { holds: realms.length > 0, found, help: 'add a realm to services/proxmox.yaml' }
}
