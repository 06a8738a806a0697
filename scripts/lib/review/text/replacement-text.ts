/**
 * Formats the result of `quorate replace` as text and as JSON: what the new server takes over, and what happens to the
 * old one's guests.
 */
import { sanitizeForDisplay } from '../../../../renderers/shared/display-value.ts'
import type { ReplacementPlan } from '../../procedures/replace-node.ts'
import type { StrandedGuest } from '../../proxmox/cluster/rescue-guests.ts'
import type { ExitCode } from '../../failure.ts'
import type { OperationRecord } from '../../hosts/operations/operation.ts'
import type { DurationEstimate } from '../../rollout/typical-times.ts'
import { formatDurationLines } from './duration-text.ts'

export interface ReplacementResult {
  /** The exit code of the subsequent deployment, or null for a dry run. */
  readonly deployment: ExitCode | null
  /** What has run before that deployment. */
  readonly operations?: readonly OperationRecord[]
  readonly estimate?: DurationEstimate
}

/** Builds the --json output. */
export function buildNodeReplacementJsonOutput(
  lab: string,
  { membership, guests, queryErrors, without, labGuests }: ReplacementPlan,
  { deployment, operations = [], estimate }: ReplacementResult,
) {
  const { node, state, onlineNodes } = membership
  const restorable = guests.flatMap(({ id, backup }) => (backup === null ? [] : (labGuests.get(id) ?? [])))
  const done = operations.filter(({ status, isRoutine }) => status === 'done' && isRoutine !== true)
  return {
    format: 1,
    lab,
    node,
    place: state,
    living: onlineNodes,
    without,
    deployment,
    guests: guests.map((guest) => ({
      id: guest.id,
      kind: guest.kind === 'lxc' ? 'ct' : 'vm',
      name: guest.name,
      disks: guest.recoverability.kind,
      definition: `/etc/pve/${deployment === null ? guest.from : guest.to}`,
      backup: guest.backup?.volume ?? null,
      next: recoveryInstructions(guest, node, labGuests.get(guest.id), queryErrors.length > 0),
    })),
    silent: queryErrors,
    ...(done.length > 0 && { done: done.map(({ kind, done: result }) => ({ kind, result })) }),
    ...(estimate !== undefined && { estimate }),
    ...(restorable.length > 0 && { restore: restorable }),
  } as const
}

export function formatNodeReplacementReport(document: ReturnType<typeof buildNodeReplacementJsonOutput>): string {
  const { node, place, living, without, guests, silent, deployment, restore, done = [] } = document
  const others = living.join(', ')
  const steps = {
    taken: [
      `the old ${node} will be removed from the cluster, because it is still listed as a member on ${others}`,
      `a deployment will then join the new ${node} to the cluster and configure its services`,
    ],
    free: [`a deployment will join the new ${node} to ${others} and configure its services`],
    joined: [`the new ${node} is already in the cluster; a deployment will apply what is missing`],
  }[place]
  const lines = deployment === null ? steps : done.map(({ result }) => result)
  if (deployment === null && without.length > 0) lines.push(`the deployment will skip ${without.join(', ')}`)
  lines.push(guests.length === 0 ? `no guests of the old ${node} are missing` : `guests of the old ${node}:`)
  for (const { id, kind, name, definition, next } of guests)
    lines.push(`  ${kind} ${id}${name === '' ? '' : ` ${name}`}: ${next} (${definition})`)
  if (silent.length > 0) lines.push(`there may be more backups: ${silent.join('; ')}`)
  lines.push(...formatDurationLines(document.estimate))
  const confirmation =
    ' and --off-for-good, which confirms that the old server will never boot from its old disks again'
  const resume = `follow the instructions above, then run "quorate replace ${node}" again to resume`
  if (deployment === null)
    lines.push(`nothing was changed; to proceed, add --apply${place === 'taken' ? confirmation : ''}`)
  else if (deployment !== 0) lines.push(`${node} is not up to date yet; ${resume}`)
  else if (restore !== undefined) lines.push(`next, run: quorate restore ${restore.join(' ')} --apply`)
  return `${lines.map(sanitizeForDisplay).join('\n')}\n`
}

/** Tells the user how to recover a guest. The values that come from hosts are restricted to safe characters. */
function recoveryInstructions(
  { id, kind, recoverability, backup, to }: StrandedGuest,
  node: string,
  labName: string | undefined,
  mayHaveBackups: boolean,
): string {
  const program = kind === 'lxc' ? 'pct' : 'qm'
  if (recoverability.kind === 'whole')
    return `its disks are not on the old server; on ${node}, run: ${program} start ${id}`
  if (recoverability.kind === 'copied')
    return `${recoverability.node} has a replica of its disks; on ${recoverability.node}, run: ${program} start ${id}`
  if (recoverability.kind === 'managed') {
    const type = kind === 'lxc' ? 'ct' : 'vm'
    const restoreAdvice =
      labName === undefined
        ? `restore its backup; ha-manager set ${type}:${id} --state started`
        : `then run here: quorate restore ${labName} --apply`
    return `HA starts it if possible; if its disks are lost, run as root on ${node}: ha-manager set ${type}:${id} --state disabled; mv /etc/pve/${to} /root/; ${restoreAdvice}`
  }
  if (backup === null) {
    const options = labName === undefined ? '' : `; to see your options, run: quorate restore ${labName}`
    return `its disks are lost, and ${mayHaveBackups ? 'its backups are unknown' : 'no backup was found'}${options}`
  }
  if (labName !== undefined)
    return `its disks are lost; to restore it from ${backup.volume}, run: quorate restore ${labName} --apply`
  const storage = recoverability.storage === null ? '' : ` --storage ${recoverability.storage}`
  const restore = kind === 'lxc' ? `pct restore ${id} ${backup.volume}${storage}` : `qmrestore ${backup.volume} ${id}`
  return `to restore it, run on ${backup.node ?? node}: ${restore}`
}
