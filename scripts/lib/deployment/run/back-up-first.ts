/** `deploy --backup-first`: backups of the guests whose disks the rollout changes. */
import type { PerHost } from '../../../../renderers/renderer.ts'
import type { Bundle } from '../../bundle/rendering.ts'
import { backUp } from '../guests/back-up.ts'
import { commandsOver } from '../host/commands.ts'
import type { Course } from '../step/course.ts'
import type { Begun } from './run.ts'

export async function backUpFirst(run: Begun, { before, target, facts }: Course): Promise<void> {
  const commands = commandsOver(run.session, run.clock, run.keepLease)
  for (const [host, { node, vmid }] of Object.entries(target.guests ?? {})) {
    const exists = facts.get(node)?.guests?.some((each) => each.vmid === vmid && each.tool !== null) === true
    if (!exists || disksOf(before, node, vmid) === disksOf(target.hosts, node, vmid)) continue
    run.report({ kind: 'guest', host, detail: 'is backed up before its disks change' })
    await backUp(commands, node, vmid)
  }
}

function disksOf(bundles: PerHost<Bundle>, node: string, vmid: number): string {
  const file = bundles[node]?.parts.flatMap(({ files }) => files).find(({ path }) => path.endsWith(`/${vmid}.conf`))
  return Object.values(file?.entries ?? {})
    .filter((line) => /^(disk:|mount\/)/.test(line))
    .toSorted()
    .join('\n')
}
