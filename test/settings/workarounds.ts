/** Interprets the workarounds that refusals suggest, as a user would. */
import type { Id } from '../../renderers/shared/model/lab.ts'
import type { PlanRefusal } from '../../scripts/lib/rollout/rollout.ts'
import { applyMergePatch, type LabValues } from './lab-files.ts'

export type RefusalWorkaround =
  /** `deploy --accept-outage`. */
  | { readonly kind: 'accept'; readonly groups: readonly Id[] }
  /** Commits to deploy one after the other, instead of the refused one. */
  | { readonly kind: 'commits'; readonly commits: readonly LabValues[] }
  /** Commands to run on the hosts. Their result is adopted afterwards. */
  | { readonly kind: 'by-hand'; readonly commands: string }

interface CommitWorkaround {
  /** Matches the refusal's text. The first capture group is passed to `commits` as `subject`. */
  readonly words: RegExp
  commits(from: LabValues, to: LabValues, subject: string): readonly LabValues[]
}

const commitWorkarounds: readonly CommitWorkaround[] = [
  {
    words: /[Rr]emove services\/([a-z0-9-]+)\.yaml from the lab, and run quorate deploy --apply/,
    commits: (_from, to, service) => [applyMergePatch(to, { [`services/${service}.yaml`]: null }), to],
  },
  {
    words: /one at a time with keys: \{ HOST: on-host \}/,
    commits: (_from, to) => [applyMergePatch(to, oneKey), to],
  },
  {
    words: /remove the network "([^"]+)" from the lab and run quorate deploy --apply, then add it again/,
    commits: (_from, to, network) => [withoutNetwork(to, network), to],
  },
  {
    words: /"usernameClaim" of "([^"]+)" .* add a realm with another name/,
    commits: (from, to, realm) => {
      const { realms } = to['services/proxmox.yaml'] as { readonly realms: LabValues }
      return [applyMergePatch(from, { 'services/proxmox.yaml': { realms: { [`${realm}2`]: realms[realm]! } } })]
    },
  },
  {
    words: /In the same change, give the link a new number/,
    commits: (_from, to) => [
      applyMergePatch(to, { 'services/corosync.yaml': { links: ['inner', { network: 'storage', number: 1 }] } }),
    ],
  },
]

/** Also removes the hosts' addresses in the network, and the VPN that carries it. */
function withoutNetwork(lab: LabValues, network: string): LabValues {
  const removal = { [network]: null }
  const hosts = Object.keys(lab).filter((file) => /^(?:nodes|guests)\//.test(file))
  return applyMergePatch(lab, {
    'networks.yaml': removal,
    'services/tinc.yaml': { networks: removal },
    ...Object.fromEntries(hosts.map((file) => [file, { addresses: removal }])),
  })
}

const oneKey = { 'services/tinc.yaml': { networks: { backup: { keys: { n1: 'on-host' } } } } }

/** Throws if the refusals suggest no known workaround. */
export function findWorkaround(refusals: readonly PlanRefusal[], from: LabValues, to: LabValues): RefusalWorkaround {
  const advice = refusals.flatMap(({ waysOut }) => waysOut).join('\n')
  for (const { words, commits } of commitWorkarounds) {
    const found = words.exec(advice)
    if (found !== null) return { kind: 'commits', commits: commits(from, to, found[1] ?? '') }
  }
  const groups = refusals.map(({ waysOut }) => /--accept-outage (\S+)/.exec(waysOut.join('\n'))?.[1])
  if (groups.every((group) => group !== undefined)) return { kind: 'accept', groups: [...new Set(groups)] }
  if (/run: quorate deploy --adopt --apply|run quorate deploy --apply, which detects|quorate release /.test(advice))
    return { kind: 'by-hand', commands: advice }
  throw new Error(
    `the refusal names no way that a person could take: ${refusals.map(({ why }) => why).join('; ')}\n${advice}`,
  )
}
