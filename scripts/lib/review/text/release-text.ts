/** Formats the result of `quorate release` for a terminal. */
import { sanitizeForDisplay } from '../../definition/display-value.ts'
import type { HostRelease, ReleaseOutcome } from '../../deployment/release.ts'

const outcomeLabels: Readonly<Record<HostRelease['outcome'], string>> = {
  held: 'would be released',
  released: 'released',
  nothing: 'has no files of quorate',
  unknown: 'stopped answering: run again',
}

/** Shows each host with the files that remain on it, then the next steps. `nodes` names the hosts that are nodes. */
export function formatReleasedHosts({ hosts }: Pick<ReleaseOutcome, 'hosts'>, nodes: readonly string[]): string {
  const all = Object.entries(hosts)
  const lines = all.flatMap(([host, { outcome, files, kept }]) => [
    `${host}  ${outcomeLabels[outcome]}${outcome === 'nothing' ? '' : `: ${describeRemainingFiles(files.length)}`}`,
    ...kept.map(({ path, was }) => `  kept: ${path} (${was === null ? 'a key that was made there' : `was ${was}`})`),
  ])
  const isDryRun = all.some(([, { outcome }]) => outcome === 'held')
  const released = all.filter(([, { outcome }]) => outcome === 'released').map(([host]) => host)
  const rest = [
    ...(isDryRun ? ['nothing was changed; --apply does it'] : []),
    ...(released.length === 0 ? [] : [nextStepHint(released, nodes)]),
  ]
  return `${[...lines, ...rest].map(sanitizeForDisplay).join('\n')}\n`
}

function describeRemainingFiles(files: number): string {
  return `${files === 1 ? '1 deployed file stays as it is' : `${files} deployed files stay as they are`}, and nothing is restarted`
}

/** A host that is still in the lab would be managed again by the next deployment. */
function nextStepHint(hosts: readonly string[], nodes: readonly string[]): string {
  const releasedNodes = hosts.filter((host) => nodes.includes(host))
  const without = releasedNodes.length === 0 ? '' : `, and deploy that with --without ${releasedNodes.join(' ')}`
  return `the next deployment manages ${hosts.join(', ')} again; to prevent that, remove ${hosts.length === 1 ? 'it' : 'them'} from the lab${without}`
}
