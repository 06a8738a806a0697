/** `quorate rehearse`: runs and measures the rollout on disposable rehearsal hosts. */
import { constants, writeFileSync } from 'node:fs'
import { access, writeFile } from 'node:fs/promises'
import { delimiter, join, resolve } from 'node:path'
import { spawnSync } from 'node:child_process'
import { analyzeFailureScenarios } from '../lib/analysis/analyze-failures.ts'
import { sortKeysDeep } from '../lib/bundle/canonical.ts'
import { failed, FailureError, type ExitCode } from '../lib/failure.ts'
import type { FailureCode } from '../lib/failure-codes.ts'
import { createDeployProgressFormatter } from '../lib/review/text/deployment-text.ts'
import { rehearsalReportMarkdown } from '../lib/review/markdown/rehearsal-markdown.ts'
import { formatRehearsalReport } from '../lib/review/text/rehearsal-text.ts'
import { addFailurePredictions } from '../lib/review/predictions.ts'
import { collectAvailabilityGroups } from '../lib/rollout/groups.ts'
import { quoratePackageRoot } from '../lib/roots.ts'
import {
  removeRehearsalSandbox,
  createRehearsalSandbox,
  runInRehearsalSandbox,
  findRunningRehearsalPid,
  checkRehearsalPrerequisites,
  raiseInotifyLimit,
} from '../lib/rehearsal/machines/sandbox.ts'
import type { RehearsalReport } from '../lib/rehearsal/report.ts'
import { buildRehearsalRequest } from '../lib/rehearsal/build-request.ts'
import type { RehearsalRequest } from '../lib/rehearsal/request.ts'
import type { Lab } from '../../renderers/renderer.ts'
import type { TerminalOutput } from '../cli/terminal.ts'
import { compareLabForReview } from '../cli/review-comparison.ts'
import { addWarnings, formatJson, printEvent, printResult } from '../cli/print-result.ts'
import type { LabCommandOptions } from '../cli/options.ts'
import { listOutageNames, refuseUnknownOutages } from '../lib/rollout/outage-names.ts'
import { whileWaiting } from '../lib/waits.ts'
import type { RehearsalSubprocessMessage } from '../cli/rehearse-process.ts'

export interface RehearseCommandOptions extends LabCommandOptions {
  /** The base revision. Defaults to the merge base with the main branch. */
  readonly base?: string
  readonly fault: readonly string[]
  /** After the rollout, kill each node in turn. */
  readonly eachNode: boolean
  /** Availability groups that are allowed to fall below their minimum during the rollout. */
  readonly acceptOutage: readonly string[]
  readonly keep: boolean
  readonly shell?: string
  /** A root file system with Proxmox VE installed. */
  readonly nodeImage?: string
  readonly format: 'text' | 'markdown' | 'json'
  /** Also write the report to this file, in the --json format. */
  readonly report?: string
}

/** Cache for images, shared between rehearsals. */
const imageFolder = '/var/cache/quorate/images'
/** Cache for rehearsal hosts with a base revision already deployed. */
const baseCacheFolder = '/var/cache/quorate/bases'

/**
 * Prints the report. Returns 0 if every prediction held, otherwise 3. Throws a FailureError if the rollout could not be
 * started.
 */
export async function runRehearseCommand(options: RehearseCommandOptions, terminal: TerminalOutput): Promise<ExitCode> {
  if (options.shell !== undefined) return await openShell(options.shell, options.lab)
  if (options.report !== undefined) await truncateReportFile(options.report)
  const obstacle = await checkRehearsalPrerequisites(isInstalled)
  if (obstacle !== null) throw rehearsalError('sandbox-unavailable', obstacle.what, obstacle.next, 4)
  const { sides, undeployed, note } = await whileWaiting('condition', 'the base revision to be rendered', () =>
    compareLabForReview({ ...options, assumesDeployed: true }, terminal),
  )
  const bundles = [sides.before, sides.after].flatMap(({ hosts }) => Object.values(hosts))
  refuseUnknownOutages(options.acceptOutage, listOutageNames(bundles), 'no rehearsal host was started')
  if (sides.base.note !== null) terminal.note(`${sides.base.note}\n`)
  if (undeployed !== undefined) terminal.note(note)
  const onImageBuild = (packages: readonly string[], suite: string) =>
    terminal.note(`building a ${suite} image with ${packages.join(' ')}; it will be cached in ${imageFolder}\n`)
  const build = () => buildRehearsalRequest(options, sides, { quorate: launcher, imageFolder, onImageBuild })
  const request = await whileWaiting('condition', 'the images of the rehearsal hosts', build)
  const inotifyNote = await raiseInotifyLimit()
  if (inotifyNote !== null) terminal.note(`${inotifyNote}\n`)
  // A rehearsal's guests have their disks on the node, so they outlast a storage server.
  const withoutServers = { ...sides.after, guestOrder: [] }
  const nodeFailures = analyzeFailureScenarios(sides.labs.at(-1) as Lab, withoutServers, sides.renderers, ['node'])
  const addPredictions = (report: RehearsalReport) =>
    addFailurePredictions(report, nodeFailures, collectAvailabilityGroups(sides.after), options.eachNode)
  const runOnce = () => runInSandbox({ ...request, baseCacheFolder }, options, terminal, addPredictions)
  const first = await runOnce()
  const failure = first.lastMessage?.kind === 'failure' ? first.lastMessage.failure : null
  if (failure?.code !== 'kept-base-unusable') return toExitCode(first)
  terminal.note(`${failure.what}; the cached base was removed, and the base revision will be deployed again\n`)
  return toExitCode(await runOnce())
}

interface RehearsalRunResult {
  /** The last report or failure that the child process sent. */
  readonly lastMessage: RehearsalSubprocessMessage | null
  readonly aborted: boolean
}

/** Runs one rehearsal in its own sandbox, starting from bare machines or a cached base, and prints the report. */
async function runInSandbox(
  request: RehearsalRequest,
  options: RehearseCommandOptions,
  terminal: TerminalOutput,
  addPredictions: (report: RehearsalReport) => RehearsalReport,
): Promise<RehearsalRunResult> {
  const enclosure = await createRehearsalSandbox(resolve(options.lab))
  const interrupted = new AbortController()
  const onSignal = () => interrupted.abort()
  process.once('SIGINT', onSignal).once('SIGTERM', onSignal)
  let lastMessage: RehearsalSubprocessMessage | null = null
  let stage = 'starting'
  // The wait ends with the report, because --keep then waits for the user.
  let endWait = () => {}
  const describeWait = () => `the rehearsal (${stage})`
  void whileWaiting('condition', describeWait, () => new Promise<void>((end) => (endWait = end)))
  try {
    const groups = process.env['GITHUB_ACTIONS'] === 'true'
    const progress = createDeployProgressFormatter({ now: () => Date.now(), groups })
    const onLine = (line: string) => {
      const message = JSON.parse(line) as RehearsalSubprocessMessage
      if (message.kind === 'stage') {
        stage = message.text
        terminal.note(progress.lines({ kind: 'progress', host: 'rehearsal', detail: stage }))
      } else if (message.kind === 'event') printEvent(terminal, progress, message.event)
      else if (message.kind === 'failure') lastMessage = message
      else {
        lastMessage = { ...message, report: addPredictions(message.report) }
        printReport(lastMessage.report, options, terminal)
        if (options.keep) endWait()
      }
    }
    const input = JSON.stringify({ ...request, folder: join(enclosure.folder, 'machines'), cgroup: enclosure.cgroup })
    const command = [...launcher, 'rehearse-part', 'inside', '--lab', options.lab]
    await runInRehearsalSandbox(enclosure, command, input, onLine, interrupted.signal)
    terminal.note(progress.close())
  } finally {
    process.off('SIGINT', onSignal).off('SIGTERM', onSignal)
    await removeRehearsalSandbox(enclosure).finally(endWait)
  }
  return { lastMessage, aborted: interrupted.signal.aborted }
}

/** The command that starts quorate's child processes. They always run the build, also in tests. */
const launcher = [process.execPath, join(quoratePackageRoot, 'scripts/launcher.js')]

/**
 * Called first, so that an unwritable path fails before half an hour of work and a failed run leaves no stale report.
 */
async function truncateReportFile(file: string): Promise<void> {
  await writeFile(file, '').catch((error: unknown) => {
    const what = `--report ${file} cannot be written: ${error instanceof Error ? error.message : String(error)}`
    throw rehearsalError('file-unwritable', what, 'choose a file in an existing folder', 2)
  })
}

function printReport(report: RehearsalReport, options: RehearseCommandOptions, terminal: TerminalOutput): void {
  const document = sortKeysDeep(report)
  if (options.report !== undefined) writeFileSync(options.report, formatJson(addWarnings(terminal, document)))
  const formatText = () =>
    options.format === 'markdown' ? rehearsalReportMarkdown(report) : formatRehearsalReport(report, terminal.columns)
  printResult(terminal, (options.json || options.format === 'json') && document, formatText, report.well ? 0 : 3)
  if (options.keep)
    terminal.note(
      'the rehearsal hosts are still running: open a shell with "quorate rehearse --shell HOST", or press Ctrl-C here to stop them\n',
    )
}

function toExitCode({ lastMessage, aborted }: RehearsalRunResult): ExitCode {
  if (lastMessage?.kind === 'report') return lastMessage.report.well ? 0 : 3
  if (lastMessage?.kind === 'failure') throw new FailureError(lastMessage.failure, lastMessage.exit)
  if (aborted) throw rehearsalError('interrupted', 'the rehearsal was interrupted', 'run it again', 4)
  throw rehearsalError('internal-error', 'the rehearsal ended without a result', 'run it again with --debug', 4)
}

/** A distinctive exit code, because an interactive shell can easily exit with 1. */
const noSuchMachineExit = 113

/** Opens a shell on a rehearsal host that was left running with --keep. */
async function openShell(host: string, lab: string): Promise<ExitCode> {
  const sandboxPid = await findRunningRehearsalPid(resolve(lab))
  if (sandboxPid === null) {
    const next = 'start them in another terminal: quorate rehearse --keep'
    throw rehearsalError('rehearsal-not-running', `no rehearsal hosts are running for ${lab}`, next, 4)
  }
  const nsenterArgs = ['--target', String(sandboxPid), '--mount', '--net', '--pid', '--']
  // Finds systemd-nspawn by the machine name in its arguments. Its only child is the machine's PID 1.
  const script = `p=$(pgrep -x -f "systemd-nspawn .*--machine=$1 .*") || exit ${noSuchMachineExit}; exec nsenter --target "$(pgrep -P "$p" | head -n 1)" --all --wd=/ -- /bin/bash -l`
  const { status } = spawnSync('nsenter', [...nsenterArgs, '/bin/sh', '-c', script, 'sh', host], { stdio: 'inherit' })
  if (status !== noSuchMachineExit) return 0
  const what = `no rehearsal host named "${host}" is running`
  throw rehearsalError('unknown-host', what, 'name a host that is part of the rehearsal', 2)
}

async function isInstalled(program: string): Promise<boolean> {
  const folders = [...(process.env['PATH'] ?? '').split(delimiter), '/usr/sbin', '/sbin']
  const results = await Promise.allSettled(folders.map((folder) => access(join(folder, program), constants.X_OK)))
  return results.some(({ status }) => status === 'fulfilled')
}

function rehearsalError(code: FailureCode, what: string, next: string, exit: ExitCode): FailureError {
  return failed(code, 'rehearse', { what, now: 'no real host was touched', next, exit })
}
