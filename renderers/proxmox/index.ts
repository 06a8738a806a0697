/** Renders the cluster-wide Proxmox VE configuration: storage, users, realms, HA and datacenter options. */
import {
  clusterFilesystemId,
  noEffect,
  serviceDefinition,
  type ManagedFile,
  type Finding,
  type Group,
  type Lab,
  type Part,
  type PerHost,
  type Renderer,
} from '../renderer.ts'
import { definePart } from '../shared/model/defaults.ts'
import { layers } from '../shared/model/part.ts'
import { describeProxmoxChangeImpact } from './effects/effects.ts'
import { describePveVersionChange } from './effects/version-effects.ts'
import {
  suggestGuestBackupImprovements,
  validateBackupEncryptionKeys,
  validateGuestBackupSettings,
} from './ha/backup-problems.ts'
import { antiAffinityVmids } from './ha/anti-affinity.ts'
import { listGuestPassthrough } from './ha/passthrough.ts'
import { listCephGroupsByGuest } from './ha/ceph-disks.ts'
import { haFailoverPolicy } from './ha/failover.ts'
import { renderPveGuestConfigFile, renderPveHaConfigFiles, renderClusterWidePveFiles } from './etc-pve-files.ts'
import { findGuestDependencies, findStorageNodes } from './guests/guest-dependencies.ts'
import { orderGuests } from './guests/guest-order.ts'
import { findStartOrderProblems } from './guests/start-order-problems.ts'
import { findSelfBackupProblems } from './ha/self-backup-problems.ts'
import { guestHomeNode, guestConfigServicePartId } from './guests/guest-part.ts'
import { guestConfigRollbackScope } from './guests/guest-rollback.ts'
import { guestConfigRolloutStrategy } from './guests/guest-transition.ts'
import { planGuestCreation } from './guests/create-commands.ts'
import { validateGuestCreateOptions } from './guests/creation-problems.ts'
import { proxmoxNodes } from './nodes.ts'
import { validateProxmoxService } from './problems.ts'
import { refuseRenamingRealmUsers } from './realms/realm-transition.ts'
import schema from './schema.json' with { type: 'json' }
import type { ProxmoxService } from './schema.ts'
import { proxmoxSettingsByHost, type ProxmoxSettings } from './settings.ts'
import { validateGuestsCanFailOver } from './ha/ha-guest-problems.ts'
import { refuseUnsafePveStorageChange } from './storage-transition.ts'
import { externalUserDirectoryRequirement } from './external-users-check.ts'
import { renderHealthCheckAndRescueUnits } from './health-and-rescue.ts'
import { haWatchdogRisk } from './ha/watchdog-risk.ts'
import { httpChallengeFlows } from './web-certificate/flows.ts'
import { renderWebCertificatePart } from './web-certificate/part.ts'

export const proxmox: Renderer<ProxmoxSettings> = {
  service: 'proxmox',
  version: 1,
  schema,
  problems: (lab) => [...validateProxmoxService(lab), ...guestFileProblems(lab)],
  advice: suggestGuestBackupImprovements,
  missed: guestFileProblems,
  // New labs use Debian 13, and therefore Proxmox VE 9.
  hosting: (platform, repository, debian) =>
    platform === 'proxmox'
      ? { version: debian === 12 ? 8 : 9, ...(repository === undefined ? {} : { repository }) }
      : null,
  making: planGuestCreation,
  guestOrder: orderGuests,
  storageNodes: findStorageNodes,
  repositories,
  flows: httpChallengeFlows,
  settings: proxmoxSettingsByHost,
  parts: (host, hostSettings) => [
    ...optionalPart('proxmox', 'cluster', renderClusterWidePveFiles(hostSettings)),
    ...hostSettings.guests.flatMap((guest) =>
      guest.made !== undefined && guestHomeNode(guest) === host
        ? optionalPart(guestConfigServicePartId(guest), 'host', [renderPveGuestConfigFile(guest)])
        : [],
    ),
    ...optionalPart(
      'proxmox.guests',
      'cluster',
      hostSettings.guests.filter(({ made }) => made === undefined).map(renderPveGuestConfigFile),
    ),
    ...optionalPart('proxmox.ha', 'cluster', renderPveHaConfigFiles(hostSettings)).map((ha) =>
      hostSettings.survivors === true ? { ...ha, risk: haWatchdogRisk } : ha,
    ),
    ...(hostSettings.promises === undefined ? [] : renderHealthCheckAndRescueUnits(host, hostSettings.promises)),
    ...(hostSettings.certificates ?? [])
      .filter((use) => use.host === host)
      .map(({ certificate }) => renderWebCertificatePart(certificate)),
  ],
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
  secretProblems: validateBackupEncryptionKeys,
  failover: haFailoverPolicy,
  diskGroups: listCephGroupsByGuest,
  antiAffinity: antiAffinityVmids,
  passthrough: listGuestPassthrough,
  checks: { users: externalUserDirectoryRequirement },
  reader: async () => (await import('./read/read.ts')).proxmoxImportReader,
}

function repositories(lab: Lab): PerHost<string> {
  const repository = serviceDefinition<ProxmoxService>(lab, 'proxmox')?.repository
  return repository === undefined ? {} : Object.fromEntries(proxmoxNodes(lab).map(({ name }) => [name, repository]))
}

/** Validates the keys in each guest's lab file that only work on Proxmox VE. */
function guestFileProblems(lab: Lab): readonly Finding[] {
  return [
    ...validateGuestCreateOptions(lab),
    ...validateGuestsCanFailOver(lab),
    ...validateGuestBackupSettings(lab),
    ...findGuestDependencies(lab).findings,
    ...findStartOrderProblems(lab),
    ...findSelfBackupProblems(lab),
  ]
}

function optionalPart(id: string, reach: Part['reach'], files: readonly ManagedFile[]): readonly Part[] {
  if (files.length === 0) return []
  const needs = { packages: {}, directories: [] }
  return [definePart({ id, layer: layers.applications, reach, files, onRemove: noEffect, needs })]
}

/**
 * This service runs no daemon that could be down. The group exists because writing to /etc/pve needs the cluster file
 * system, and so a quorum.
 */
function groups(all: PerHost<ProxmoxSettings>): readonly Group[] {
  const members = Object.keys(all).map((host) => ({
    id: `proxmox@${host}`,
    host,
    votes: 1,
    needs: [[clusterFilesystemId(host)]],
    provides: [],
    up: [],
  }))
  if (members.length === 0) return []
  return [{ id: 'proxmox', kind: 'pool', minimum: 0, soakSeconds: 0, members, agree: [] }]
}
