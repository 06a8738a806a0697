/** Proxmox VE: storage, users, realms, HA and the options of the datacenter, which all nodes share. */
import {
  clusterFilesId,
  quiet,
  serviceOf,
  type File,
  type Finding,
  type Group,
  type Lab,
  type Part,
  type PerHost,
  type Renderer,
} from '../renderer.ts'
import { effects } from './effects/effects.ts'
import { backupAdvice, backupKeyProblems, backupProblems } from './ha/backup-problems.ts'
import { failover } from './ha/failover.ts'
import { guestFile, haFiles, sharedFiles } from './files.ts'
import { homeOf, partOf } from './guests/guest-part.ts'
import { guestRollback } from './guests/guest-rollback.ts'
import { guestTransition } from './guests/guest-transition.ts'
import { making } from './guests/making.ts'
import { makingProblems } from './guests/making-problems.ts'
import { proxmoxNodes } from './nodes.ts'
import { problems } from './problems.ts'
import schema from './schema.json' with { type: 'json' }
import type { ProxmoxService } from './schema.ts'
import { settings, type ProxmoxSettings } from './settings.ts'
import { survivorProblems } from './ha/survivor-problems.ts'
import { storageTransition } from './storage-transition.ts'
import { users } from './users.ts'
import { watchParts } from './watch.ts'
import { watchdog } from './ha/watchdog.ts'

export const proxmox: Renderer<ProxmoxSettings> = {
  service: 'proxmox',
  version: 1,
  schema,
  problems: (lab) => [...problems(lab), ...problemsOfGuests(lab)],
  advice: backupAdvice,
  missed: problemsOfGuests,
  // New labs begin with Debian 13.
  hosting: (platform, repository) =>
    platform === 'proxmox' ? { version: 9, ...(repository === undefined ? {} : { repository }) } : null,
  making,
  repositories,
  settings,
  parts: (host, mine) => [
    ...part('proxmox', 'cluster', sharedFiles(mine)),
    ...mine.guests.flatMap((guest) =>
      guest.made !== undefined && homeOf(guest) === host ? part(partOf(guest), 'host', [guestFile(guest)]) : [],
    ),
    ...part('proxmox.guests', 'cluster', mine.guests.filter(({ made }) => made === undefined).map(guestFile)),
    ...part('proxmox.ha', 'cluster', haFiles(mine)).map((ha) =>
      mine.survivors === true ? { ...ha, risk: watchdog } : ha,
    ),
    ...(mine.promises === undefined ? [] : watchParts(host, mine.promises)),
  ],
  groups,
  transition: (before, after) => storageTransition(before, after) ?? guestTransition(before, after),
  rollback: guestRollback,
  effects,
  secretProblems: backupKeyProblems,
  failover,
  checks: { users },
  reader: async () => (await import('./read/read.ts')).reader,
}

function repositories(lab: Lab): PerHost<string> {
  const repository = serviceOf<ProxmoxService>(lab, 'proxmox')?.repository
  return repository === undefined ? {} : Object.fromEntries(proxmoxNodes(lab).map(({ name }) => [name, repository]))
}

/** What their own files ask of Proxmox VE. */
function problemsOfGuests(lab: Lab): readonly Finding[] {
  return [...makingProblems(lab), ...survivorProblems(lab), ...backupProblems(lab)]
}

function part(id: string, reach: Part['reach'], files: readonly File[]): readonly Part[] {
  if (files.length === 0) return []
  const needs = { packages: {}, directories: [] }
  return [{ id, layer: 1, reach, files, onRemove: quiet, needs, check: [], probe: [] }]
}

/** Nothing runs that could be away. But what the nodes share can be written only where their file system is, which needs a quorum. */
function groups(all: PerHost<ProxmoxSettings>): readonly Group[] {
  const members = Object.keys(all).map((host) => ({
    id: `proxmox@${host}`,
    host,
    votes: 1,
    needs: [[clusterFilesId(host)]],
    provides: [],
    up: [],
  }))
  if (members.length === 0) return []
  return [{ id: 'proxmox', kind: 'pool', minimum: 0, soakSeconds: 0, members, agree: [] }]
}
