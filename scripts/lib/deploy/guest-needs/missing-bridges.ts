/** Finds the bridges of new NICs that their node neither has nor gets from the run. */
import { isBridgeDefined } from '../../bundle/guests/guest-bridges.ts'
import type { RolloutState } from '../../engine/step/rollout-state.ts'
import { mapConcurrently } from '../../map-concurrently.ts'
import type { PveQueryRunner } from '../../proxmox/pvesh.ts'
import { listPlannedChanges, plannedFileText } from '../step-writes.ts'
import { runsCustomActions } from './run-outlook.ts'
import type { NeedFinding, NeedsSurvey } from './survey.ts'

export async function findMissingBridges({ state, outlook, needs }: NeedsSurvey): Promise<readonly NeedFinding[]> {
  const { commands } = outlook
  const all = needs.flatMap(({ name: guest, node, bridges }) => bridges.map((name) => ({ guest, node, name })))
  const required = all.filter(
    ({ node, name }) => !isCheckedWithRollout(state, node, name) && !isSetUp(state, node, name),
  )

  const findings = await mapConcurrently(required, async ({ guest, node, name }): Promise<NeedFinding[]> => {
    if ((await commands.query(node, ['ip', 'link', 'show', 'dev', name])).exit === 0) return []

    const what = `${node} has no bridge ${name}, which ${guest} needs${await describeNodeBridges(commands, node)}`
    const next = `correct "bridge" in networks.yaml or guests/${guest}.yaml, or create the bridge on ${node}`
    return [{ guest, verdict: runsCustomActions(state) ? 'unchecked' : 'bridge-missing', what, next }]
  })
  return findings.flat()
}

/** See `refuseMissingGuestBridges`. */
function isCheckedWithRollout({ target, rollout }: RolloutState, node: string, name: string): boolean {
  return (
    rollout.waves.length > 0 && (target.guestBridges ?? []).some((each) => each.node === node && each.name === name)
  )
}

/** Whether the lab's files for the node create the bridge. */
function isSetUp({ target, rollout }: RolloutState, node: string, name: string): boolean {
  if (isBridgeDefined(target.hosts, { node, name })) return true

  const changes = listPlannedChanges(rollout).filter(({ path }) => path.startsWith('/etc/network/interfaces'))
  return changes.some(
    ({ host, path }) => host === node && plannedFileText(target, node, path)?.split(/\s+/).includes(name),
  )
}

/** The end of a message. Leaves out the bridges of the Proxmox VE firewall. */
export async function describeNodeBridges(commands: PveQueryRunner, node: string): Promise<string> {
  const { exit, stdout } = await commands.query(node, ['ip', '-o', 'link', 'show', 'type', 'bridge'])
  const names = stdout.match(/(?<=^\d+: )(?!fwbr\d)[^:@\s]+/gm) ?? []
  return exit === 0 ? `; ${node} has ${names.join(', ') || 'no Linux bridge'}` : ''
}
