/**
 * Describes the steps of a rollout that affect the deployer's SSH access: which step, which endpoint, and how it is
 * confirmed.
 */
import { formatSshEndpoints } from '../../bundle/ssh-endpoint.ts'
import { sanitizeForDisplay } from '../../definition/display-value.ts'
import { groupByKey } from '../../../../renderers/shared/collections.ts'
import type { Step, SshAccessChange } from '../../rollout/rollout.ts'
import { formatStepNumbersAsProse } from '../step-numbers.ts'

const headline = "these steps affect quorate's SSH access, so each is confirmed over a new connection:"

const maxLines = 12
/** If more than this many hosts keep their SSH endpoints, one line summarizes them. */
const maxUnchangedHosts = 4

/** One line per host, saying how its SSH access changes. Empty if no step affects SSH access. */
export function describeRolloutSshAccessChanges(steps: readonly Step[]): readonly string[] {
  const all = steps.flatMap(({ id, ways }) => ways.map((access) => ({ id, way: access })))
  const unchangedHosts = new Set(all.map(({ way }) => way.host))
  for (const { way } of all) if (way.opens.length > 0 || way.closes.length > 0) unchangedHosts.delete(way.host)
  const isMany = unchangedHosts.size > maxUnchangedHosts
  const entries = all.map(({ id, way }) => ({
    id,
    text:
      isMany && unchangedHosts.has(way.host)
        ? `${unchangedHosts.size} hosts, at their current addresses`
        : describeAccess(way),
  }))
  const lines = [...groupByKey(entries, ({ text }) => text)].map(
    ([text, group]) => `  ${formatStepNumbersAsProse(group.map(({ id }) => id))}: ${text}`,
  )
  const more = lines.length > maxLines ? [`  … and ${lines.length - maxLines} more (see --json)`] : []
  return lines.length === 0 ? [] : [headline, ...lines.slice(0, maxLines), ...more]
}

function describeAccess({ host, keeps, opens, closes, carriers }: SshAccessChange): string {
  const carrierNames = carriers.map(({ net, interface: name }) => (name === null ? net : `${name} (${net})`))
  const swaps = keeps.length === 0
  const clauses = [
    `${host} at ${formatSshEndpoints(swaps ? closes : keeps)}${carrierNames.length > 0 ? ` over ${carrierNames.join(', ')}` : ''}`,
    ...(opens.length > 0 ? [`afterwards ${swaps ? 'only' : 'also'} at ${formatSshEndpoints(opens)}`] : []),
    ...(closes.length > 0 && !swaps ? [`no longer at ${formatSshEndpoints(closes)}`] : []),
  ]
  return sanitizeForDisplay(clauses.join('; '))
}
