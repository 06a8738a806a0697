/** The deployer's own ways in that a rollout touches, as a person reads them: which step, which way, and what it is confirmed by. */
import { entriesText } from '../../bundle/entry.ts'
import { harmless } from '../../definition/shown.ts'
import type { WayIn } from '../../rollout/safety/management-path.ts'
import { grouped } from '../../rollout/grouped.ts'
import type { Step } from '../../rollout/rollout.ts'
import { stepWords } from '../step-numbers.ts'

const headline = 'these steps change how quorate connects; each is confirmed only through a new connection:'

const shown = 12
/** Of more hosts whose way stays as it is, one line tells how many. */
const fewHosts = 4

/** One line per host and what becomes of its way; none where no step touches one. */
export function waysLines(steps: readonly Step[]): readonly string[] {
  const all = steps.flatMap(({ id, ways }) => ways.map((way) => ({ id, way })))
  const stays = new Set(all.map(({ way }) => way.host))
  for (const { way } of all) if (way.opens.length > 0 || way.closes.length > 0) stays.delete(way.host)
  const isMany = stays.size > fewHosts
  const told = all.map(({ id, way }) => ({
    id,
    text: isMany && stays.has(way.host) ? `${stays.size} hosts, where they are reached now` : oneWay(way),
  }))
  const lines = [...grouped(told, ({ text }) => text)].map(
    ([text, same]) => `  ${stepWords(same.map(({ id }) => id))}: ${text}`,
  )
  const more = lines.length > shown ? [`  … and ${lines.length - shown} more: --json has all`] : []
  return lines.length === 0 ? [] : [headline, ...lines.slice(0, shown), ...more]
}

function oneWay({ host, keeps, opens, closes, carriers }: WayIn): string {
  const over = carriers.map(({ net, interface: name }) => (name === null ? net : `${name} (${net})`))
  const swaps = keeps.length === 0
  const clauses = [
    `${host} at ${entriesText(swaps ? closes : keeps)}${over.length > 0 ? ` over ${over.join(', ')}` : ''}`,
    ...(opens.length > 0 ? [`from then on ${swaps ? 'only' : 'also'} at ${entriesText(opens)}`] : []),
    ...(closes.length > 0 && !swaps ? [`no longer at ${entriesText(closes)}`] : []),
  ]
  return harmless(clauses.join('; '))
}
