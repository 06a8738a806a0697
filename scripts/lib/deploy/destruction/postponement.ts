/** Decides whether a run may destroy a guest, or has to leave that to a later one. */
import { runsProxmox } from '../../../../renderers/renderer.ts'
import type { PlanInput } from '../../engine/operation-kind.ts'
import { readLastCommit } from '../host-commits.ts'

/** Why this run must not destroy the guest, or null. */
export async function findReasonToWait(
  { run, facts, state }: PlanInput,
  name: string,
  guest: { readonly node: string; readonly kind: string },
): Promise<string | null> {
  if (run.outerCommand !== undefined) return `"quorate ${run.outerCommand}" destroys no guests`
  const hostCommits = [...facts.values()].flatMap((fact) => readLastCommit(fact) ?? [])
  if (run.destroysGuests !== true || (await run.isRollback?.(hostCommits)) === true)
    return 'this run does not deploy the newest commit to the real hosts'
  if (run.only.length > 0) return 'this run has --only'
  if (run.without.includes(name)) return `this run has --without ${name}`

  const nodes = Object.keys(run.target.hosts).filter((host) => runsProxmox(run.target.hosts[host]))
  const absent = [guest.node, ...nodes].find((node) => !facts.has(node))
  if (absent !== undefined) return `${absent} is not part of this run`
  if (guest.kind === 'unknown') return `/etc/pve is not mounted on ${guest.node}`
  return state?.rollout.byHand?.some(({ automatic }) => automatic !== true) === true ? 'a manual step is open' : null
}
