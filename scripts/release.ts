/** `quorate release`: stops managing hosts. Their configuration stays, and quorate's own state is removed from them. */
import { randomBytes } from 'node:crypto'
import { hostname, userInfo } from 'node:os'
import { resolve } from 'node:path'
import { sortKeysDeep } from './lib/bundle/canonical.ts'
import { requireRendering } from './lib/bundle/load-lab.ts'
import { loadRenderers } from './lib/definition/load-renderers.ts'
import { loadSshConnector } from './lib/deployment/trust/access.ts'
import { releaseHosts, type ReleaseOutcome } from './lib/deployment/release.ts'
import { refuseUnknownHosts } from './lib/bundle/unknown-hosts.ts'
import { mergeSshRoutes } from './lib/deployment/ssh/routes.ts'
import { FailureError, type ExitCode } from './lib/failure.ts'
import { formatReleasedHosts } from './lib/review/text/release-text.ts'
import { findRepoRoot } from './lib/roots.ts'
import { createAncestryCheck } from './cli/git-history.ts'
import type { Terminal } from './cli/terminal.ts'
import type { HostCommandOptions } from './cli/options.ts'

export interface ReleaseOptions extends HostCommandOptions {
  readonly apply: boolean
  /** Positional arguments: the hosts. */
  readonly words: readonly string[]
}

/** Prints the result for each host. Throws a FailureError if a host cannot be released or the run was interrupted. */
export async function release(options: ReleaseOptions, terminal: Terminal): Promise<ExitCode> {
  const lab = resolve(options.lab)
  const repoRoot = findRepoRoot(lab)
  const report = { note: (text: string) => terminal.note(text), colour: terminal.colour, warnings: false }
  const rendering = await requireRendering(lab, repoRoot, await loadRenderers(repoRoot), report)
  refuseUnknownHosts(rendering, options.words, 'quorate release')
  const connect = await loadSshConnector(
    mergeSshRoutes(rendering, {}),
    { ...options, lab },
    process.env['SSH_AUTH_SOCK'],
  )
  const owner = `${userInfo().username}@${hostname()}`
  const lockOwner = { owner, run: 'quorate release', token: randomBytes(8).toString('hex') }
  const outcome = await releaseHosts({
    rendering,
    hosts: options.words,
    apply: options.apply,
    connect,
    ...lockOwner,
    ...(await createAncestryCheck(lab)),
  })
  const nodes = options.words.filter((host) => rendering.hosts[host]?.kind === 'node')
  const document = releaseDocument(rendering.lab, outcome)
  terminal.out(
    options.json ? `${JSON.stringify(sortKeysDeep(document), null, 2)}\n` : formatReleasedHosts(outcome, nodes),
  )
  if (outcome.failure !== null) throw new FailureError(outcome.failure, outcome.exit)
  return outcome.exit
}

/** Builds the --json output. */
export function releaseDocument(lab: string, { hosts, failure }: ReleaseOutcome) {
  return { format: 1, lab, hosts, failure }
}
