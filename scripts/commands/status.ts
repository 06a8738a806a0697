/**
 * `quorate status`: shows each host's deployed commit, its pending changes, what does not work, and which run holds the
 * lease (the deployment lock).
 */
import { sortKeysDeep } from '../lib/bundle/canonical.ts'
import { openGitRepository, unshallowAdvice, type GitRepository } from '../lib/bundle/revisions/git.ts'
import { commitsSinceDeployment, type CommitsSinceDeployment } from '../lib/bundle/revisions/undeployed-commits.ts'
import { hasStuckRollback, type QueriedLabStatus } from '../lib/procedures/status/drift.ts'
import { haveAllHostsAnswered } from '../lib/procedures/status/unanswered-hosts.ts'
import { describeNewerHosts, type HostCommits } from '../lib/hosts/state/host-commits.ts'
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
  const recorded = isWholeLab && head !== null ? await findCommitAfterRef(state) : null
  const sinceHosts = recorded === null ? since : await commitsSinceDeployment(options.lab, head, git, recorded)
  const isNeverDeployed = since?.deployed === null && state.commits.newest === null
  const deployed = isAnyBehind || isNeverDeployed ? '' : formatDeployedCommit(sinceHosts)
  terminal.out(`${formatLabStatus(state, Date.now())}${deployed}${formatUnfinishedDeployment(unfinished)}`)
  if (git !== null && head !== null) terminal.out(await formatNewerHosts(state.commits, git))
  return exit
}

/** The hosts' newest commit, if the ref is missing or older. Null unless every host is at a commit. */
async function findCommitAfterRef({ hosts, commits }: QueriedLabStatus): Promise<string | null> {
  const deployed = Object.keys(hosts).filter((host) => hosts[host]?.deployedAt !== null)
  if (deployed.some((host) => commits.exactCommitOf(host) === null)) return null

  const [newest = null] = await commits.listCommitsAfterRef()
  const host = deployed.find((each) => commits.commitOf(each) === newest)
  const relation = host === undefined ? null : await commits.relationTo(host)
  return relation === 'same' || relation === 'behind' ? newest : null
}

/** Empty if every host's commit is in the local history. */
async function formatNewerHosts(commits: HostCommits, git: GitRepository): Promise<string> {
  const newer = await commits.listNewerHosts()
  if (newer.length === 0) return ''
  const pullAdvice = 'run "git pull" to fetch what is missing, if it has been pushed'
  return `${describeNewerHosts(newer)}; ${(await git.isShallow()) ? unshallowAdvice : pullAdvice}\n`
}

export function buildStatusJsonOutput(
  { commits: _commits, ...state }: QueriedLabStatus,
  since: CommitsSinceDeployment | null,
  unfinished: string | null,
) {
  return { ...state, deployed: since?.deployed ?? null, undeployed: since?.ahead ?? [], unfinished }
}
