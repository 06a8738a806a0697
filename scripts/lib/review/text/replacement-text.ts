/**
 * Formats the result of `quorate replace` as text and as JSON: what the new server takes over, and what happens to the
 * old one's guests.
 */
import { sanitizeForDisplay } from '../../definition/display-value.ts'
import type { ReplacementPlan } from '../../deployment/replace-node.ts'
import type { GuestRescue } from '../../deployment/proxmox-cluster/rescue-guests.ts'
import type { ExitCode } from '../../failure.ts'

/** Builds the --json output. `deployment` is the exit code of the subsequent deployment, or null for a dry run. */
export function nodeReplacementDocument(
  lab: string,
  { vacancy, guests, queryErrors, without }: ReplacementPlan,
  deployment: ExitCode | null,
) {
  const { node, place, onlineNodes } = vacancy
  return {
    format: 1,
    lab,
    node,
    place,
    living: onlineNodes,
    without,
    deployment,
    guests: guests.map((guest) => ({
      id: guest.id,
      kind: guest.kind === 'lxc' ? 'ct' : 'vm',
      name: guest.name,
      disks: guest.fate.kind,
      definition: `/etc/pve/${deployment === null ? guest.from : guest.to}`,
      backup: guest.backup?.volume ?? null,
      next: recoveryInstructions(guest, node),
    })),
    silent: queryErrors,
  } as const
}

export function formatNodeReplacement(document: ReturnType<typeof nodeReplacementDocument>): string {
  const { node, place, living, without, guests, silent, deployment } = document
  const others = living.join(', ')
  const steps = {
    taken: [
      `${others} still count on the old ${node}: it is taken out of their cluster`,
      `the new ${node} joins them, and gets its services, by a deployment of the lab`,
    ],
    free: [`the new ${node} joins ${others}, and gets its services, by a deployment of the lab`],
    joined: [`the new ${node} is in the cluster; a deployment of the lab brings what it lacks`],
  }[place]
  const plan =
    deployment === null ? [...steps, ...(without.length === 0 ? [] : [`it does without ${without.join(', ')}`])] : []
  const guestLines = guests.map(
    ({ id, kind, name, definition, next }) =>
      `  ${kind} ${id}${name === '' ? '' : ` ${name}`}: ${next} (${definition})`,
  )
  return `${[
    ...plan,
    ...(guests.length === 0 ? [`the old ${node} had no guests that are missing`] : [`guests of the old ${node}:`]),
    ...guestLines,
    ...(silent.length === 0 ? [] : [`there may be more backups: ${silent.join('; ')}`]),
    ...(deployment === null
      ? [
          `nothing was changed: --apply does it${place === 'taken' ? ', with --off-for-good: the old server must never start again with its old disks' : ''}`,
        ]
      : []),
    ...(deployment === null || deployment === 0
      ? []
      : [
          `${node} is not up to date yet: do what is said above, then run quorate replace ${node} again: it goes on from there`,
        ]),
  ]
    .map(sanitizeForDisplay)
    .join('\n')}\n`
}

/** Tells the user how to recover a guest. The values that come from hosts are restricted to safe characters. */
function recoveryInstructions({ id, kind, fate, backup, to }: GuestRescue, node: string): string {
  const program = kind === 'lxc' ? 'pct' : 'qm'
  if (fate.kind === 'whole') return `its disks are not on the old server; on ${node}: ${program} start ${id}`
  if (fate.kind === 'copied') return `${fate.node} has a copy of its disks; on ${fate.node}: ${program} start ${id}`
  if (fate.kind === 'managed') {
    const type = kind === 'lxc' ? 'ct' : 'vm'
    return `HA starts it where it can; where its disks are lost, on ${node}: ha-manager set ${type}:${id} --state disabled; mv /etc/pve/${to} /root/; restore its backup; ha-manager set ${type}:${id} --state started`
  }
  if (backup === null) return 'its disks are lost, and no backup of it was found'
  const storage = fate.storage === null ? '' : ` --storage ${fate.storage}`
  const restore = kind === 'lxc' ? `pct restore ${id} ${backup.volume}${storage}` : `qmrestore ${backup.volume} ${id}`
  return `restore it, on ${backup.on ?? node}: ${restore}`
}
