/** `quorate release`: lets hosts go as they are, and removes what quorate keeps on them. */
import { randomBytes } from 'node:crypto'
import { hostname, userInfo } from 'node:os'
import { resolve } from 'node:path'
import { sortedKeys } from './lib/bundle/canonical.ts'
import { requireRendering } from './lib/bundle/lab-rendering.ts'
import { loadRenderers } from './lib/definition/registry.ts'
import { access } from './lib/deployment/trust/access.ts'
import { releaseHosts, type ReleaseOutcome } from './lib/deployment/release.ts'
import { refuseUnknownHosts } from './lib/bundle/unknown-hosts.ts'
import { waysTo } from './lib/deployment/ssh/addresses.ts'
import { FailureError, type Exit } from './lib/failure.ts'
import { releaseText } from './lib/review/text/release-text.ts'
import { repoRootOf } from './lib/roots.ts'
import { historyOf } from './cli/history.ts'
import type { Terminal } from './cli/terminal.ts'
import type { HostOptions } from './cli/options.ts'

export interface ReleaseOptions extends HostOptions {
  readonly apply: boolean
  /** The hosts. */
  readonly words: readonly string[]
}

/** Prints what became of each host. Throws a FailureError where one may not be released, or where it was cut off halfway. */
export async function release(options: ReleaseOptions, terminal: Terminal): Promise<Exit> {
  const lab = resolve(options.lab)
  const repoRoot = repoRootOf(lab)
  const report = { note: (text: string) => terminal.note(text), colour: terminal.colour, warnings: false }
  const rendering = await requireRendering(lab, repoRoot, await loadRenderers(repoRoot), report)
  refuseUnknownHosts(rendering, options.words, 'quorate release')
  const connect = await access(waysTo(rendering, {}), { ...options, lab }, process.env['SSH_AUTH_SOCK'])
  const owner = `${userInfo().username}@${hostname()}`
  const who = { owner, run: 'quorate release', token: randomBytes(8).toString('hex') }
  const outcome = await releaseHosts({
    rendering,
    hosts: options.words,
    apply: options.apply,
    connect,
    ...who,
    ...(await historyOf(lab)),
  })
  const nodes = options.words.filter((host) => rendering.hosts[host]?.kind === 'node')
  const document = releaseDocument(rendering.lab, outcome)
  terminal.out(options.json ? `${JSON.stringify(sortedKeys(document), null, 2)}\n` : releaseText(outcome, nodes))
  if (outcome.failure !== null) throw new FailureError(outcome.failure, outcome.exit)
  return outcome.exit
}

/** What --json prints. */
export function releaseDocument(lab: string, { hosts, failure }: ReleaseOutcome) {
  return { format: 1, lab, hosts, failure }
}
