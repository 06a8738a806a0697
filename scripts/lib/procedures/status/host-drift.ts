/** Describes the state of one host for `status` and `drift`. Pure. */
import type { Renderer } from '../../../../renderers/renderer.ts'
import type { LabRendering } from '../../bundle/rendering.ts'
import { describeHeldHaFiles, type HaFileHold } from '../../proxmox/cluster/major-upgrade-hold.ts'
import { abbreviateHostList } from '../../hosts/host-selection.ts'
import { describePendingGuestChanges } from '../../hosts/state/guest-options.ts'
import type { FileDrift } from '../../hosts/state/assess.ts'
import { describeUnitBootProblem, findUnitBootProblems, type UnitDrift } from '../../hosts/state/boot-units.ts'
import type { HostFacts } from '../../hosts/state/facts.ts'
import {
  describeUbuntuMismatch,
  findDebianReleaseMismatch,
  type DebianReleaseMismatch,
} from '../../deploy/debian-release-mismatch.ts'
import { findStuckRollbackProblem, describeKilledRunLeftovers } from '../../hosts/state/unfinished-steps.ts'
import type { InspectionWithStoppedGuests } from '../../proxmox/guests/stopped-guests.ts'
import {
  describeHealthCheck,
  reconcileFindings,
  type HealthCheckStatus,
  type LiveGuest,
} from '../../hosts/state/host-problems.ts'
import { describeUnrevokedAccess } from '../../hosts/state/unrevoked-access.ts'
import type { HostCommits } from '../../hosts/state/host-commits.ts'
import { omitUndefined, unlessEmpty } from '../../../../renderers/shared/collections.ts'

export interface HostDriftStatus {
  readonly reachable: boolean
  /** Why the host is unreachable, or null if it is reachable. */
  readonly why: string | null
  /** The last deployed commit. Null if there is none or the host is partway between two commits. */
  readonly commit: string | null
  /** ISO 8601. Null if the host was never deployed. */
  readonly deployedAt: string | null
  /** Files that were edited, removed or given another mode after the deployment. */
  readonly drift: readonly Pick<FileDrift, 'path' | 'kind'>[]
  /** Units of the lab that would not start at boot. Absent if there are none. */
  readonly units?: readonly UnitDrift[]
  /** The commit whose files the host lacks. Absent if the host is not behind. */
  readonly behind?: string
  /**
   * Unfinished work: leftovers of a killed run, files written by an unfinished step, options that take effect when a
   * guest next starts, and access that the lab has revoked.
   */
  readonly pending: readonly string[]
  /**
   * Problems that need an administrator, such as stale replicas, missing backups, failing disks or an unfinished
   * update. Absent if there are none.
   */
  readonly troubles?: readonly string[]
  /** Its findings are in `troubles` too. Absent if the host neither has the check nor runs Proxmox VE. */
  readonly healthCheck?: HealthCheckStatus
  /** What an unfinished rollback cannot restore. Absent if no rollback is stuck. */
  readonly stuckRollback?: string
  /** The files and units whose change the host has not booted with yet. Absent if there are none. */
  readonly nextBoot?: readonly string[]
  readonly lease: HostFacts['lease']
  readonly ha: HostFacts['ha'] | null
  /** The host's Debian release, if it differs from the one in the lab. */
  readonly otherRelease?: DebianReleaseMismatch
  /** The generations (deployed versions of the files) that are kept on the host, oldest first. */
  readonly generations: readonly string[]
}

/** What was found out about all hosts. */
interface LabFindings extends InspectionWithStoppedGuests {
  readonly rendering: LabRendering
  readonly renderers: readonly Renderer[]
  readonly commits: HostCommits
  readonly hold: HaFileHold
  readonly driftedFiles: ReadonlyMap<string, readonly FileDrift[]>
  readonly removedGuests: ReadonlyMap<string, readonly string[]>
  readonly problems: readonly { readonly host: string; readonly problem?: string | null }[]
  readonly live: readonly LiveGuest[]
}

export function toHostStatus(findings: LabFindings, host: string): HostDriftStatus {
  const { rendering, facts, unreachable, stopped, remedies } = findings
  const fact = facts.get(host)
  if (fact === undefined) {
    const unknown = { commit: null, deployedAt: null, drift: [], pending: [], lease: null, ha: null, generations: [] }
    const node = stopped.get(host)?.node
    const reasons = [unreachable.get(host) ?? 'no response', remedies?.get(host) ?? []].flat()
    return { reachable: false, why: node === undefined ? reasons.join('; ') : `stopped on ${node}`, ...unknown }
  }
  const bundle = rendering.hosts[host]
  const unitProblems = findUnitBootProblems(fact, bundle)
  const units = unitProblems.filter(({ isDrift }) => isDrift).map(({ unit, cause, kind }) => ({ unit, cause, kind }))
  const status = omitUndefined({
    reachable: true,
    why: null,
    commit: findings.commits.exactCommitOf(host),
    deployedAt: fact.deployed?.at ?? null,
    drift: findings.driftedFiles.get(host)?.map(({ path, kind }) => ({ path, kind })) ?? [],
    units: unlessEmpty(units),
    pending: [
      ...describeKilledRunLeftovers([fact]),
      ...describePendingFiles(fact),
      ...describePendingGuestChanges([...facts.values()], host),
      ...(findings.removedGuests.get(host) ?? []),
      ...describeHeldHaFiles(findings.hold, fact),
      ...describeUnrevokedAccess(fact.manifest, bundle, facts, findings.renderers),
    ],
    troubles: unlessEmpty(listTroubles(findings, fact, unitProblems.map(describeUnitBootProblem))),
    stuckRollback: findStuckRollbackProblem(fact) ?? undefined,
    nextBoot: fact.nextBoot,
    lease: fact.lease,
    ha: fact.ha,
    otherRelease: findDebianReleaseMismatch(fact, bundle) ?? undefined,
    generations: fact.generations.map(({ name }) => name),
  })
  return addHealthCheck(status, fact, findings.live)
}

function describePendingFiles({ host, managed }: HostFacts): readonly string[] {
  const paths = managed.filter(({ intact }) => intact === 'pending').map(({ path }) => path)
  if (paths.length === 0) return []
  return [`${host}: an unfinished step wrote ${abbreviateHostList(paths)}; run "quorate deploy --apply" to finish it`]
}

function listTroubles({ rendering, facts, problems }: LabFindings, fact: HostFacts, ofUnits: string[]): string[] {
  const troubles = [...(fact.troubles ?? []), ...ofUnits]
  const owner = fact.manifest?.lab ?? rendering.lab
  if (owner !== rendering.lab)
    troubles.unshift(`this host belongs to the lab "${owner}" and was compared with what that lab deployed`)
  for (const { host, problem } of problems) if (host === fact.host && problem != null) troubles.push(problem)
  // A copy that its node no longer has would make deployments skip that node whenever it is down.
  const node = fact.maintenance?.node ?? ''
  if (facts.has(node) && facts.get(node)?.maintenance?.node !== node)
    troubles.push(
      `it has a leftover record of the maintenance of ${node}; run "quorate maintenance end ${node} --apply" to remove it`,
    )
  return [...troubles, ...describeUbuntuMismatch(fact, rendering.hosts[fact.host])]
}

function addHealthCheck(status: HostDriftStatus, fact: HostFacts, guests: readonly LiveGuest[]): HostDriftStatus {
  if (fact.healthCheck === undefined && fact.pve === null) return status
  const stored = fact.healthCheck ?? { state: 'none', ageSeconds: null, findings: [] }
  const healthCheck = { ...stored, findings: reconcileFindings(stored.findings, fact.host, guests) }
  const troubles = [...(status.troubles ?? []), ...describeHealthCheck(healthCheck)]
  return { ...status, healthCheck, ...(troubles.length > 0 && { troubles }) }
}
