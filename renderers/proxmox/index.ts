/** Renders the cluster-wide Proxmox VE configuration: storage, users, realms, HA and datacenter options. */
import {
  clusterFilesystemId,
  type Group,
  type Lab,
  type PerHost,
  type Renderer,
  type RequirementCheck,
  type RequirementVerdict,
} from '../renderer.ts'
import { omitUndefined } from '../shared/collections.ts'
import { describeProxmoxChangeImpact, describePveVersionChange } from './effects/effects.ts'
import { listBackupKeyRecipes, suggestGuestBackupImprovements, validateBackupEncryptionKeys } from './backup-jobs.ts'
import { antiAffinityVmids } from './ha/ha-guests.ts'
import { listGuestPassthrough } from './guests/passthrough.ts'
import { listCephGroupsByGuest, haFailoverPolicy } from './ha/failover.ts'
import { findStorageNodes, orderGuests } from './guests/guest-order.ts'
import { guestConfigRollbackScope, guestConfigRolloutStrategy } from './guests/guest-transition.ts'
import { planGuestCreation } from './guests/create-commands.ts'
import { proxmoxNodes, proxmoxService } from './definition.ts'
import { validateProxmoxService, guestFileProblems } from './problems.ts'
import { refuseRenamingRealmUsers, refuseUnsafePveStorageChange } from './refusals.ts'
import schema from './schema.json' with { type: 'json' }
import { proxmoxSettingsByHost, type ProxmoxSettings } from './settings.ts'
import { httpChallengeFlows } from './web-certificate/certificate.ts'
import { listRevokedPveAccess } from './users/revoked-access.ts'
import { renderProxmoxParts } from './parts.ts'

/** The requirement that Proxmox VE gets its user accounts from an external directory. */
const externalUserDirectoryRequirement: RequirementCheck = {
  schema: {
    title: 'Users',
    description:
      'external: Proxmox VE authenticates users against an LDAP server or an OpenID Connect provider (realms in services/proxmox.yaml).',
    enum: ['external'],
  },
  verdict: checkExternalUsers,
}

export const proxmox: Renderer<ProxmoxSettings> = {
  service: 'proxmox',
  version: 1,
  schema,
  problems: (lab) => [...validateProxmoxService(lab), ...guestFileProblems(lab)],
  advice: suggestGuestBackupImprovements,
  missed: guestFileProblems,
  // New labs use Debian 13, and therefore Proxmox VE 9.
  hosting: (platform, repository, debian) =>
    platform === 'proxmox' ? omitUndefined({ version: debian === 12 ? 8 : 9, repository }) : null,
  making: planGuestCreation,
  guestOrder: orderGuests,
  storageNodes: findStorageNodes,
  repositories,
  flows: httpChallengeFlows,
  settings: proxmoxSettingsByHost,
  parts: renderProxmoxParts,
  groups,
  transition: (before, after, _secrets, _found, live) =>
    refuseUnsafePveStorageChange(before, after) ??
    refuseRenamingRealmUsers(before, after) ??
    guestConfigRolloutStrategy(before, after, live),
  rollback: guestConfigRollbackScope,
  effects: (before, after) => [
    ...describePveVersionChange(before, after),
    ...describeProxmoxChangeImpact(before, after),
  ],
  revokedAccess: listRevokedPveAccess,
  secretRecipes: listBackupKeyRecipes,
  secretProblems: validateBackupEncryptionKeys,
  failover: haFailoverPolicy,
  diskGroups: listCephGroupsByGuest,
  antiAffinity: antiAffinityVmids,
  passthrough: listGuestPassthrough,
  checks: { users: externalUserDirectoryRequirement },
  reader: async () => (await import('./read/read.ts')).proxmoxImportReader,
}

function repositories(lab: Lab): PerHost<string> {
  const repository = proxmoxService(lab)?.repository
  return repository === undefined ? {} : Object.fromEntries(proxmoxNodes(lab).map(({ name }) => [name, repository]))
}

/**
 * This service runs no daemon that could be down. The group exists because writing to /etc/pve needs the cluster file
 * system, and so a quorum.
 */
function groups(all: PerHost<ProxmoxSettings>): readonly Group[] {
  const members = Object.keys(all).map((host) => {
    return { id: `proxmox@${host}`, host, votes: 1, needs: [[clusterFilesystemId(host)]], provides: [], up: [] }
  })
  if (members.length === 0) return []
  return [{ id: 'proxmox', kind: 'pool', minimum: 0, soakSeconds: 0, members, agree: [] }]
}

function checkExternalUsers(lab: Lab): RequirementVerdict {
  const realms = Object.keys(proxmoxService(lab)?.realms ?? {})
  const found =
    realms.length === 0
      ? 'Proxmox VE has only its built-in realms'
      : `Proxmox VE authenticates users against ${realms.join(', ')}`
  return { holds: realms.length > 0, found, help: 'add a realm to services/proxmox.yaml' }
}
