/** What became of hosts that are let go, for a terminal. */
import { harmless } from '../../definition/shown.ts'
import type { LetGo, ReleaseOutcome } from '../../deployment/release.ts'

const outcomes: Readonly<Record<LetGo['outcome'], string>> = {
  held: 'would be released',
  released: 'released',
  nothing: 'has no files of quorate',
  unknown: 'stopped answering: run again',
}

/** A line per host, with what stays there, then what is left to do. `nodes`: those of them that are nodes. */
export function releaseText({ hosts }: Pick<ReleaseOutcome, 'hosts'>, nodes: readonly string[]): string {
  const all = Object.entries(hosts)
  const lines = all.flatMap(([host, { outcome, files, kept }]) => [
    `${host}  ${outcomes[outcome]}${outcome === 'nothing' ? '' : `: ${stays(files.length)}`}`,
    ...kept.map(({ path, was }) => `  kept: ${path} (${was === null ? 'a key that was made there' : `was ${was}`})`),
  ])
  const isPlan = all.some(([, { outcome }]) => outcome === 'held')
  const gone = all.filter(([, { outcome }]) => outcome === 'released').map(([host]) => host)
  const rest = [
    ...(isPlan ? ['nothing was changed; --apply does it'] : []),
    ...(gone.length === 0 ? [] : [next(gone, nodes)]),
  ]
  return `${[...lines, ...rest].map(harmless).join('\n')}\n`
}

function stays(files: number): string {
  return `${files === 1 ? '1 deployed file stays as it is' : `${files} deployed files stay as they are`}, and nothing is restarted`
}

/** A host that is still in the definition is one to deploy to. */
function next(hosts: readonly string[], nodes: readonly string[]): string {
  const away = hosts.filter((host) => nodes.includes(host))
  const without = away.length === 0 ? '' : `, and deploy that with --without ${away.join(' ')}`
  return `the next deployment manages ${hosts.join(', ')} again; to prevent that, remove ${hosts.length === 1 ? 'it' : 'them'} from the lab${without}`
}
