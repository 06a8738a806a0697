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
import { proxmoxEffects } from './effects/effects.ts'
import { backupAdvice, backupKeyProblems, backupProblems } from './ha/backup-problems.ts'
import { haFailoverPolicy } from './ha/failover.ts'
import { renderGuestFile, renderHaFiles, renderClusterFiles } from './etc-pve-files.ts'
import { guestHomeNode, guestPartId } from './guests/guest-part.ts'
import { guestRollback } from './guests/guest-rollback.ts'
import { guestTransition } from './guests/guest-transition.ts'
import { planGuestCreation } from './guests/create-commands.ts'
import { guestCreationProblems } from './guests/creation-problems.ts'
import { proxmoxNodes } from './nodes.ts'
import { proxmoxProblems } from './problems.ts'
import schema from './schema.json' with { type: 'json' }
import type { ProxmoxService } from './schema.ts'
import { proxmoxSettings, type ProxmoxSettings } from './settings.ts'
import { haGuestProblems } from './ha/ha-guest-problems.ts'
import { storageTransition } from './storage-transition.ts'
import { externalUsersCheck } from './external-users-check.ts'
import { healthAndRescueParts } from './health-and-rescue.ts'
import { haWatchdogRisk } from './ha/watchdog-risk.ts'

export const proxmox: Renderer<ProxmoxSettings> = {
  service: 'proxmox',
  version: 1,
  schema,
  problems: (lab) => [...proxmoxProblems(lab), ...guestFileProblems(lab)],
  advice: backupAdvice,
  missed: guestFileProblems,
  // New labs use Debian 13, and therefore Proxmox VE 9.
  hosting: (platform, repository) =>
    platform === 'proxmox' ? { version: 9, ...(repository === undefined ? {} : { repository }) } : null,
  making: planGuestCreation,
  repositories,
  settings: proxmoxSettings,
  parts: (host, hostSettings) => [
    ...optionalPart('proxmox', 'cluster', renderClusterFiles(hostSettings)),
    ...hostSettings.guests.flatMap((guest) =>
      guest.made !== undefined && guestHomeNode(guest) === host
        ? optionalPart(guestPartId(guest), 'host', [renderGuestFile(guest)])
        : [],
    ),
    ...optionalPart(
      'proxmox.guests',
      'cluster',
      hostSettings.guests.filter(({ made }) => made === undefined).map(renderGuestFile),
    ),
    ...optionalPart('proxmox.ha', 'cluster', renderHaFiles(hostSettings)).map((ha) =>
      hostSettings.survivors === true ? { ...ha, risk: haWatchdogRisk } : ha,
    ),
    ...(hostSettings.promises === undefined ? [] : healthAndRescueParts(host, hostSettings.promises)),
  ],
  groups,
  transition: (before, after) => storageTransition(before, after) ?? guestTransition(before, after),
  rollback: guestRollback,
  effects: proxmoxEffects,
  secretProblems: backupKeyProblems,
  failover: haFailoverPolicy,
  checks: { users: externalUsersCheck },
  reader: async () => (await import('./read/read.ts')).proxmoxReader,
}

function repositories(lab: Lab): PerHost<string> {
  const repository = serviceDefinition<ProxmoxService>(lab, 'proxmox')?.repository
  return repository === undefined ? {} : Object.fromEntries(proxmoxNodes(lab).map(({ name }) => [name, repository]))
}

/** Validates the keys in the guests' own files that depend on Proxmox VE. */
function guestFileProblems(lab: Lab): readonly Finding[] {
  return [...guestCreationProblems(lab), ...haGuestProblems(lab), ...backupProblems(lab)]
}

function optionalPart(id: string, reach: Part['reach'], files: readonly ManagedFile[]): readonly Part[] {
  if (files.length === 0) return []
  const needs = { packages: {}, directories: [] }
  return [{ id, layer: 1, reach, files, onRemove: noEffect, needs, check: [], probe: [] }]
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
