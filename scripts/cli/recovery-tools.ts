/** Connects `restore` and `rebuild` to the lab, its git history, the nodes and the terminal. */
import { resolve } from 'node:path'
import { formatDidYouMean } from '../../renderers/shared/did-you-mean.ts'
import { sortKeysDeep } from '../lib/bundle/canonical.ts'
import type { LabRendering } from '../lib/bundle/rendering.ts'
import { loadRevisionToDeploy } from '../lib/bundle/revisions/deploy-target.ts'
import { checkOutageNames } from '../lib/deploy/outage-names.ts'
import { listOutageNames } from '../lib/rollout/outage-names.ts'
import { refuseUnknownHostNames } from '../lib/bundle/select-hosts.ts'
import {
  estimateRecovery,
  listUnrestored,
  toRecoveryExitCode,
  type RecoveryOutcome,
  type RecoveryTools,
} from '../lib/procedures/restore/recovery.ts'
import { surveyGuests } from '../lib/deploy/restore/survey-guests.ts'
import type { RestoreChoices } from '../lib/deploy/restore/request.ts'
import { usageError, FailureError, type ExitCode } from '../lib/failure.ts'
import { formatRecoveryOutcome } from '../lib/review/text/recovery-text.ts'
import type { DurationEstimate } from '../lib/rollout/typical-times.ts'
import type { InspectedHosts } from '../lib/procedures/inspected-hosts.ts'
import { openGuestNameHistory } from './git-history.ts'
import type { HostTransport } from './host-transport.ts'
import { openLab } from './open-lab.ts'
import type { HostCommandOptions } from './options.ts'
import type { TerminalOutput } from './terminal.ts'
import { printResult, redirectToStderr } from './print-result.ts'
import { deployLab, wholeLabOptions, type DeployCommandOptions } from './deploy-lab.ts'

export interface RecoveryCommandOptions
  extends
    HostCommandOptions,
    Omit<RestoreChoices, 'beforeMs'>,
    Pick<DeployCommandOptions, 'apply' | 'acceptOutage' | 'acceptCephCheck' | 'acceptLoss'> {
  readonly before?: string
  readonly without?: readonly string[]
  readonly override?: readonly string[]
}

export interface CommandRecoveryTools extends RecoveryTools {
  readonly target: LabRendering
  finish(outcome: RecoveryOutcome): ExitCode
}

/** Contacts no host. Throws a FailureError for invalid options, and with --apply for uncommitted changes. */
export async function loadRecoveryTools(
  command: 'restore' | 'rebuild',
  options: RecoveryCommandOptions,
  terminal: TerminalOutput,
  transport: HostTransport,
): Promise<CommandRecoveryTools> {
  const { without = [], before } = options
  const choices = { ...options, ...(before !== undefined && { beforeMs: parseTime(before) }) }
  const { commit } = await loadRevisionToDeploy(options, terminal)
  const { target, onHosts } = await openLab(command, options, terminal, transport)
  refuseUnknownHostNames(target, without, '--without')
  refuseUnknownGuests(target, [...options.beside, ...options.acceptIncomplete], `quorate ${command}`)
  const history = openGuestNameHistory(resolve(options.lab))
  const guests = (target.guestOrder ?? []).map(({ name }) => name)
  // The error of a deployment is printed last, with the exit code of the whole command.
  let printFailure: ((exit: ExitCode) => void) | null = null
  const fromBackups = new Set<string>()
  let uncheckedOutages = options.acceptOutage
  const onNodes: RecoveryTools['onNodes'] = (work, { apply } = options) => {
    const surveyAndWork = async (hosts: InspectedHosts) => {
      // Only the first survey checks them, because a deployment may remove a group.
      checkOutageNames(uncheckedOutages, listOutageNames(Object.values(target.hosts)), hosts.facts)
      uncheckedOutages = []

      const context = { ...choices, ...hosts, target, apply, command }
      const survey = await surveyGuests(context, without, command)
      for (const { name } of listUnrestored(survey)) fromBackups.add(name)
      return await work({ ...context, nodes: survey.nodes, ...history }, survey)
    }
    return onHosts(surveyAndWork, { apply, without: [...without, ...guests] }).catch((error: unknown) => {
      if (error instanceof FailureError) printFailure?.(error.exit)
      throw error
    })
  }
  let deployments = 0
  const estimates: DurationEstimate[] = []
  return {
    target,
    onNodes,
    survey: () => onNodes((_context, survey) => Promise.resolve(survey), { apply: false }),
    async deploy(unrestored, createEmpty) {
      const skipped = [...without, ...unrestored.map(({ name }) => name)]
      const lost = unrestored.filter(({ name }) => !without.includes(name))
      printFailure = null
      const deployOptions: DeployCommandOptions = {
        ...wholeLabOptions,
        ...options,
        // A step may have failed only because a guest was missing, so it is not held.
        ...(options.apply && commit !== null && { at: commit }),
        // A backup may have a commit that no branch has any more. A rebuild may have restored any guest in an earlier run.
        mayRollBack: command === 'rebuild' ? guests : [...fromBackups],
        // After the first deployment, the files are no longer edited.
        override: deployments++ === 0 ? (options.override ?? []) : [],
        adopt: command === 'rebuild',
        without: skipped,
        skipReasons: Object.fromEntries(lost.map(({ name }) => [name, 'not restored yet'])),
        unrestoredVmids: command === 'rebuild' ? unrestored.map(({ vmid }) => vmid) : [],
        createEmpty,
        outerCommand: command,
        onEstimate: (estimate) => void estimates.push(estimate),
        deferFailure(print) {
          printFailure = (exit) => {
            print(exit)
            terminal.note(describeHowToResume(command, skipped))
          }
        },
        json: false,
      }
      return await deployLab(deployOptions, redirectToStderr(terminal), transport)
    },
    finish(result) {
      const exit = toRecoveryExitCode(result)
      printFailure?.(exit)
      const isPlan = !options.apply && exit === 0
      const outcome = isPlan ? { ...result, estimate: estimateRecovery(target.lab, result.guests, estimates) } : result
      const document = sortKeysDeep({ format: 1, lab: target.lab, exit, ...outcome })
      const formatText = () => formatRecoveryOutcome(outcome, { command, apply: options.apply, now: Date.now() })
      return printResult(terminal, options.json && document, formatText, exit)
    },
  }
}

/** A failed deployment's advice is written for `quorate deploy`, which has more options. */
function describeHowToResume(command: 'restore' | 'rebuild', skipped: readonly string[]): string {
  if (command === 'rebuild')
    return 'to resume, fix the error above and run "quorate rebuild" again; it always deploys the current commit to the whole lab\n'
  const without = skipped.length === 0 ? '' : ` --without ${skipped.join(' ')}`
  return `to finish the deployment, run "quorate deploy --apply${without}" with any option that the error above suggests\n`
}

export function refuseUnknownGuests({ guestOrder }: LabRendering, names: readonly string[], where: string): void {
  if (guestOrder === undefined) {
    const next = 'add that file, with the storage that has the backups'
    throw usageError('usage', where, { what: 'the lab has no services/proxmox.yaml', next })
  }
  const known = guestOrder.map(({ name }) => name)
  const unknown = names.find((name) => !known.includes(name))
  if (unknown === undefined) return
  const what = `"${unknown}" is not a Proxmox VE guest of the lab`
  throw usageError('unknown-host', where, { what, next: formatDidYouMean(unknown, known, 'guest') })
}

/** A time without a zone is local, even if it is only a date. */
function parseTime(text: string): number {
  const [, date, time = '00:00'] = /^(\d{4}-\d\d-\d\d)(?:[T ](\d\d:\d\d.*))?$/.exec(text) ?? []
  const ms = Date.parse(`${date}T${time}`)
  if (date !== undefined && !Number.isNaN(ms) && new Date(date).toISOString().startsWith(date)) return ms
  const next = 'write it as 2026-12-24, 2026-12-24T18:00 or 2026-12-24T18:00Z'
  throw usageError('usage', '--before', { what: `"${text}" is not a time`, next })
}
