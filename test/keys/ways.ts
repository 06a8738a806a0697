/** The ways out that refusals name, as a person takes them. */
import type { Id } from '../../renderers/shared/model/lab.ts'
import type { Refusal } from '../../scripts/lib/rollout/rollout.ts'
import { merged, type LabFiles } from './lab-files.ts'

export type Way =
  /** `deploy --accept-outage`. */
  | { readonly kind: 'accept'; readonly groups: readonly Id[] }
  /** Commits that are deployed one after the other, in place of the one that was refused. */
  | { readonly kind: 'commits'; readonly commits: readonly LabFiles[] }
  /** Commands on the hosts; what they lead to is taken over afterwards. */
  | { readonly kind: 'by-hand'; readonly commands: string }

interface Named {
  /** Words of the refusal; the first group says of what. */
  readonly words: RegExp
  commits(from: LabFiles, to: LabFiles, of: string): readonly LabFiles[]
}

const inCommits: readonly Named[] = [
  {
    words: /[Rr]emove services\/([a-z0-9-]+)\.yaml from the lab, and run quorate deploy/,
    commits: (_from, to, service) => [merged(to, { [`services/${service}.yaml`]: null }), to],
  },
  {
    words: /can be named one by one: keys: \{ HOST: on-host \}/,
    commits: (_from, to) => [merged(to, oneKey), to],
  },
  {
    words: /take the network "([^"]+)" out of the lab and run quorate deploy; then add the network again/,
    commits: (_from, to, network) => [withoutNetwork(to, network), to],
  },
  {
    words: /give the link another number in the same change/,
    commits: (_from, to) => [
      merged(to, { 'services/corosync.yaml': { links: ['inner', { network: 'storage', number: 1 }] } }),
    ],
  },
]

/** And without the hosts' addresses in it, and the VPN that carries it. */
function withoutNetwork(lab: LabFiles, network: string): LabFiles {
  const own = { [network]: null }
  const hosts = Object.keys(lab).filter((file) => /^(?:nodes|guests)\//.test(file))
  return merged(lab, {
    'networks.yaml': own,
    'services/tinc.yaml': { networks: own },
    ...Object.fromEntries(hosts.map((file) => [file, { addresses: own }])),
  })
}

const oneKey = { 'services/tinc.yaml': { networks: { backup: { keys: { n1: 'on-host' } } } } }

/** Throws where a refusal names no way that is known here. */
export function wayOut(refusals: readonly Refusal[], from: LabFiles, to: LabFiles): Way {
  const said = refusals.flatMap(({ waysOut }) => waysOut).join('\n')
  for (const { words, commits } of inCommits) {
    const found = words.exec(said)
    if (found !== null) return { kind: 'commits', commits: commits(from, to, found[1] ?? '') }
  }
  const groups = refusals.map(({ waysOut }) => /--accept-outage (\S+)/.exec(waysOut.join('\n'))?.[1])
  if (groups.every((group) => group !== undefined)) return { kind: 'accept', groups: [...new Set(groups)] }
  if (/run: quorate deploy --adopt|run quorate deploy: it sees|quorate release /.test(said))
    return { kind: 'by-hand', commands: said }
  throw new Error(
    `the refusal names no way that a person could take: ${refusals.map(({ why }) => why).join('; ')}\n${said}`,
  )
}
