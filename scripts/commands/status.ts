/**
 * `quorate status`: shows each host's deployed commit, its pending changes, and which run holds the lease (the
 * deployment lock).
 */
import { sortKeysDeep } from '../lib/bundle/canonical.ts'
import { openGitRepository, unshallowAdvice, type GitRepository } from '../lib/bundle/revisions/git.ts'
import { commitsSinceDeployment, type CommitsSinceDeployment } from '../lib/bundle/revisions/undeployed-commits.ts'
import { hasStuckRollback, haveAllHostsAnswered, type LabDriftStatus } from '../lib/procedures/status/drift.ts'
import { findHostsAheadOfCheckout, describeHostsAheadOfCheckout } from '../lib/deploy/host-commits.ts'
import type { ExitCode } from '../lib/failure.ts'
import { formatLabStatus } from '../lib/review/text/lab-state-text.ts'
import { formatDeployedCommit, formatUnfinishedDeployment } from '../lib/review/text/deployed-commit-text.ts'
import { findRepoRoot } from '../lib/roots.ts'
import { sshTransport } from '../cli/host-transport.ts'
import type { TerminalOutput } from '../cli/terminal.ts'
import { printResult } from '../cli/print-result.ts'
import { queryLabStatus, type StatusCommandOptions } from '../cli/query-status.ts'

/** Returns 0 if every host responded, is stopped or is down for maintenance, and no rollback is stuck. Otherwise 4. */
export async function runStatusCommand(
  options: StatusCommandOptions,
  terminal: TerminalOutput,
  transport = sshTransport,
): Promise<ExitCode> {
  const state = await queryLabStatus(options, terminal, options.host.length === 0, transport)
  const git = await openGitRepository(findRepoRoot(options.lab))
  const head = (await git?.head()) ?? null
  const since = await commitsSinceDeployment(options.lab, head)
  const unfinished = (await git?.unfinishedCommit()) ?? null
  const document = buildStatusJsonOutput(state, since, unfinished)
  const exit = haveAllHostsAnswered(state) && !hasStuckRollback(state) ? 0 : 4
  if (options.json) return printResult(terminal, sortKeysDeep(document), () => formatLabStatus(state, Date.now()), exit)

  const isAnyBehind = Object.values(state.hosts).some(({ behind }) => behind !== undefined)
  const isWholeLab = options.host.length === 0 && exit === 0 && unfinished === null
  const recorded =
    isWholeLab && git !== null && head !== null ? await findCommitAfterRef(state, git, head, since) : null
  const sinceHosts = recorded === null ? since : await commitsSinceDeployment(options.lab, head, git, recorded)
  const deployed = isAnyBehind ? '' : formatDeployedCommit(sinceHosts)
  terminal.out(`${formatLabStatus(state, Date.now())}${deployed}${formatUnfinishedDeployment(unfinished)}`)
  if (git !== null && head !== null) terminal.out(await formatUnknownCommits(state, git, head))
  return exit
}

/** The hosts' newest commit, if the ref is missing or older. Null unless every host is at a commit. */
async function findCommitAfterRef(
  { hosts }: LabDriftStatus,
  git: GitRepository,
  head: string,
  since: CommitsSinceDeployment | null,
): Promise<string | null> {
  const records = Object.values(hosts).filter(({ deployedAt }) => deployedAt !== null)
  const newest = records.toSorted((a, b) => (a.deployedAt! < b.deployedAt! ? 1 : -1))[0]?.commit ?? null
  if (newest === null || records.some(({ commit }) => commit === null)) return null

  const isKnown = since?.deployed != null && (await git.isInHistory(newest, since.deployed))
  return !isKnown && (await git.isAncestor(newest, head)) ? newest : null
}

/** Empty if every host's commit is in the local history. */
async function formatUnknownCommits({ hosts }: LabDriftStatus, git: GitRepository, head: string): Promise<string> {
  const all = Object.entries(hosts).map(([host, { commit }]) => ({ host, commit }))
  const newer = await findHostsAheadOfCheckout(all, (commit) => git.isInHistory(commit, head))
  if (newer.length === 0) return ''
  const pullAdvice = 'run "git pull" to fetch what is missing, if it has been pushed'
  return `${describeHostsAheadOfCheckout(newer)}; ${(await git.isShallow()) ? unshallowAdvice : pullAdvice}\n`
}

export function buildStatusJsonOutput(
  state: LabDriftStatus,
  since: CommitsSinceDeployment | null,
  unfinished: string | null,
) {
  return { ...state, deployed: since?.deployed ?? null, undeployed: since?.ahead ?? [], unfinished }
}
