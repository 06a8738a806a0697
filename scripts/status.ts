/** `quorate status`: shows each host's deployed commit, its pending changes, and the holder of the lease. */
import { resolve } from 'node:path'
import { sortKeysDeep } from './lib/bundle/canonical.ts'
import { openGit } from './lib/bundle/revisions/git.ts'
import { requireRendering } from './lib/bundle/load-lab.ts'
import { commitsSinceDeployment, type CommitsSinceDeployment } from './lib/bundle/revisions/since-deployed.ts'
import { loadRenderers } from './lib/definition/load-renderers.ts'
import { loadSshConnector } from './lib/deployment/trust/access.ts'
import { queryLabStatus, type LabStatus } from './lib/deployment/drift.ts'
import { findHostsAheadOfCheckout, describeHostsAhead } from './lib/deployment/run/refusals/refuse-stale-checkout.ts'
import { refuseUnknownHosts } from './lib/bundle/unknown-hosts.ts'
import { mergeSshRoutes } from './lib/deployment/ssh/routes.ts'
import type { ExitCode } from './lib/failure.ts'
import { formatLabStatus } from './lib/review/text/lab-state-text.ts'
import { formatDeployedCommit, formatUnfinishedDeployment } from './lib/review/text/deployed-commit-text.ts'
import { findRepoRoot } from './lib/roots.ts'
import { openGitHistory } from './cli/git-history.ts'
import type { Terminal } from './cli/terminal.ts'
import type { HostCommandOptions } from './cli/options.ts'

export interface StatusOptions extends HostCommandOptions {
  /** Query only these hosts. Empty means all. */
  readonly host: readonly string[]
}

/** Returns 0 if every host responded, otherwise 4. */
export async function status(options: StatusOptions, terminal: Terminal): Promise<ExitCode> {
  const state = await queryLabState(options, terminal)
  const git = await openGit(findRepoRoot(options.lab))
  const head = (await git?.head()) ?? null
  const since = await commitsSinceDeployment(options.lab, head)
  const unfinished = (await git?.unfinished()) ?? null
  const document = statusDocument(state, since, unfinished)
  if (options.json) terminal.out(`${JSON.stringify(sortKeysDeep(document), null, 2)}\n`)
  else {
    const isAnyBehind = Object.values(state.hosts).some(({ behind }) => behind !== undefined)
    terminal.out(
      `${formatLabStatus(state, Date.now())}${isAnyBehind ? '' : formatDeployedCommit(since)}${formatUnfinishedDeployment(unfinished)}`,
    )
    if (git !== null && head !== null)
      terminal.out(await formatUnknownCommits(state, (commit) => git.isInHistory(commit, head)))
  }
  return Object.values(state.hosts).every(({ reachable }) => reachable) ? 0 : 4
}

/** Empty if every host's commit is in the local history. */
async function formatUnknownCommits(
  { hosts }: LabStatus,
  isInHistory: (commit: string) => Promise<boolean>,
): Promise<string> {
  const all = Object.entries(hosts).map(([host, { commit }]) => ({ host, commit }))
  const newer = await findHostsAheadOfCheckout(all, isInHistory)
  return newer.length === 0
    ? ''
    : `${describeHostsAhead(newer)}; run "git pull" to fetch what is missing, if it has been pushed\n`
}

/** Builds the --json output. */
export function statusDocument(state: LabStatus, since: CommitsSinceDeployment | null, unfinished: string | null) {
  return { ...state, deployed: since?.deployed ?? null, undeployed: since?.ahead ?? [], unfinished }
}

/** Loads the lab and queries the state of its hosts. Throws a FailureError if it fails before contacting them. */
export async function queryLabState(options: StatusOptions, terminal: Terminal): Promise<LabStatus> {
  const lab = resolve(options.lab)
  const repoRoot = findRepoRoot(lab)
  const report = { note: (text: string) => terminal.note(text), colour: terminal.colour, warnings: false }
  const renderers = await loadRenderers(repoRoot)
  const [history, rendering] = await Promise.all([
    openGitHistory(lab, renderers),
    requireRendering(lab, repoRoot, renderers, report),
  ])
  refuseUnknownHosts(rendering, options.host, '--host')
  const connect = await loadSshConnector(
    mergeSshRoutes(rendering, {}),
    { ...options, lab },
    process.env['SSH_AUTH_SOCK'],
  )
  return queryLabStatus(rendering, options.host, connect, history)
}
