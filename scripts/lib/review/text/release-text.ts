/** Formats the result of `quorate release` for a terminal. */
import { sanitizeForDisplay } from '../../../../renderers/shared/display-value.ts'
import type { ReleasedHost, ReleaseOutcome } from '../../procedures/release.ts'
import { inflect, pluralize } from '../../../../renderers/shared/words.ts'

const outcomeLabels: Readonly<Record<ReleasedHost['outcome'], string>> = {
  held: 'would be released',
  released: 'released',
  nothing: 'has no quorate files',
  unknown: 'became unreachable; run the command again',
}

/** Shows each host with the files that remain on it, then the next steps. `nodes` names the hosts that are nodes. */
export function formatReleasedHosts({ hosts }: Pick<ReleaseOutcome, 'hosts'>, nodes: readonly string[]): string {
  const all = Object.entries(hosts)
  const lines = all.flatMap(([host, { outcome, files, kept }]) => [
    `${host}  ${outcomeLabels[outcome]}${outcome === 'nothing' ? '' : `: ${describeRemainingFiles(files.length)}`}`,
    ...kept.map(({ path, was }) => `  kept: ${path} (${was === null ? 'a key generated on the host' : `was ${was}`})`),
  ])
  const isDryRun = all.some(([, { outcome }]) => outcome === 'held')
  const released = all.filter(([, { outcome }]) => outcome === 'released').map(([host]) => host)
  if (isDryRun) lines.push('nothing was changed; add --apply to release')
  if (released.length > 0) lines.push(nextStepHint(released, nodes))
  return `${lines.map(sanitizeForDisplay).join('\n')}\n`
}

function describeRemainingFiles(files: number): string {
  return `${pluralize(files, 'deployed file remains', 'deployed files remain')} in place, and nothing is restarted`
}

/** A host that is still in the lab would be managed again by the next deployment. */
function nextStepHint(hosts: readonly string[], nodes: readonly string[]): string {
  const releasedNodes = hosts.filter((host) => nodes.includes(host))
  const without = releasedNodes.length === 0 ? '' : `, and deploy that change with --without ${releasedNodes.join(' ')}`
  return `the next deployment will manage ${hosts.join(', ')} again; to prevent that, remove ${inflect(hosts, 'it', 'them')} from the lab${without}`
}
