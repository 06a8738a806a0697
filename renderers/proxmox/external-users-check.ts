/** The requirement that Proxmox VE gets its user accounts from an external directory. */
import { serviceDefinition, type RequirementCheck, type Lab, type RequirementVerdict } from '../renderer.ts'
import type { ProxmoxService } from './schema.ts'

export const externalUserDirectoryRequirement: RequirementCheck = {
  schema: {
    title: 'Users',
    description:
      'external: Proxmox VE authenticates users against an LDAP server or an OpenID Connect provider (realms in services/proxmox.yaml).',
    enum: ['external'],
  },
  verdict: checkExternalUsers,
}

function checkExternalUsers(lab: Lab): RequirementVerdict {
  const realms = Object.keys(serviceDefinition<ProxmoxService>(lab, 'proxmox')?.realms ?? {})
  const found =
    realms.length === 0
      ? 'Proxmox VE has only its built-in realms'
      : `Proxmox VE authenticates users against ${realms.join(', ')}`
  return { holds: realms.length > 0, found, help: 'add a realm to services/proxmox.yaml' }
}
