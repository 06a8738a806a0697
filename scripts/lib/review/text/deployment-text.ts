/** Formats the progress of a run for a terminal, with one line per event. */
import { sanitizeForDisplay } from '../../../../renderers/shared/display-value.ts'
import type { DeployEvent, RolloutStepPhase } from '../../hosts/event.ts'
import { pluralize } from '../../../../renderers/shared/words.ts'
import { formatStepNumberRanges } from '../step-numbers.ts'
import type { Failure } from '../../failure.ts'
import { shortenFailure } from './failure-wording.ts'

export interface DeployProgressFormatter {
  /**
   * Returns the event's lines, each with its newline. Empty while a step's phases are being collected into one line.
   */
  lines(event: DeployEvent): string
  /**
   * Returns the remaining output, which closes an open log group. It has the deferred causes, except for those that
   * `reported` states.
   */
  close(reported?: Failure | null): string
}

export interface ProgressOptions {
  /** The current time in milliseconds since 1970. */
  now(): number
  /** Wrap related lines in GitHub's collapsible log groups. */
  readonly groups: boolean
  /** Set if a report follows that states the cause of a failure. A step then only says that it has failed. */
  readonly defersCauses?: boolean
}

/** A step's line is printed after these phases. */
const flushAfterPhases: readonly RolloutStepPhase[] = ['armed', 'confirmed']

/** Each line has the time (UTC), the subject, and what happened. */
export function createDeployProgressFormatter(options: ProgressOptions): DeployProgressFormatter {
  const { now, groups, defersCauses = false } = options
  const deferred: { readonly why: string; readonly line: string }[] = []
  const pendingPhases = new Map<number, string[]>()
  const describePhase = createPhaseFormatter()
  let isGroupOpen = false
  const line = (subject: string, what: string) =>
    `${formatTime(now())}  ${subject.padEnd(9)} ${sanitizeForDisplay(what)}\n`
  const group = (title: string) => {
    if (!groups) return ''
    const start = `${isGroupOpen ? '::endgroup::\n' : ''}::group::${title}\n`
    isGroupOpen = true
    return start
  }
  const stepLine = (subject: string, at: StepPosition, what: string) =>
    line(subject, `${formatStepPosition(at)} ${what}`)
  const flush = (event: StepPosition & { readonly hosts: readonly string[] }) => {
    const phases = pendingPhases.get(event.step)
    pendingPhases.delete(event.step)
    return phases === undefined ? '' : stepLine(formatHosts(event.hosts), event, phases.join(' · '))
  }
  return {
    lines(event) {
      switch (event.kind) {
        case 'lease': {
          const until = formatTime(now() + event.seconds * 1000).slice(0, 5)
          return line('lock', `held on ${event.hosts.join(' ')} until ${until}`)
        }
        case 'inspected':
          return line('inspect', formatInspection(event))
        case 'recovered':
        case 'installing':
        case 'progress':
        case 'guest':
          return line(event.host, event.detail)
        case 'key-generated':
          return line(event.host, `generated key ${event.key}, ${event.fingerprint}`)
        case 'planned':
          return event.steps === 0 ? '' : group(`rollout ${event.rollout.digest.slice(0, 8)}, ${event.steps} steps`)
        case 'phase': {
          const before = pendingPhases.get(event.step) ?? []
          pendingPhases.set(event.step, [...before, describePhase(event.phase, event.detail, event.isRollback)])
          return flushAfterPhases.includes(event.phase) ? flush(event) : ''
        }
        case 'failed': {
          const hosts = formatHosts(event.hosts)
          const { what } = shortenFailure({ what: event.why })
          const withCause = stepLine(hosts, event, `failed: ${what}`)
          if (defersCauses) deferred.push({ why: event.why, line: withCause })
          return flush(event) + (defersCauses ? stepLine(hosts, event, 'failed') : withCause)
        }
        case 'reverted':
          return stepLine(event.host, event, event.detail)
        case 'kept':
          return line(event.host, `the previous ${event.path} was saved on the host in ${event.backupPath}`)
        case 'ha':
          return stepLine('ha', event, event.detail)
        case 'waiting':
          return line('', event.detail)
        case 'warning':
        case 'done':
          return line(event.kind, event.detail)
      }
    },
    close(reported) {
      const end = isGroupOpen ? '::endgroup::\n' : ''
      isGroupOpen = false
      const isReported = (why: string) => [reported?.what, reported?.now].some((text) => text?.includes(why))
      const others = deferred.splice(0).filter(({ why }) => !isReported(why))
      return end + others.map((other) => other.line).join('')
    },
  }
}

function formatInspection(event: Extract<DeployEvent, { readonly kind: 'inspected' }>): string {
  const { hosts, unreachable, driftCount, hasUnitDrift } = event
  const count = pluralize(hosts.length, 'host')
  const unreachableNote = unreachable.length === 0 ? '' : ` · unreachable: ${unreachable.join(' ')}`
  if (hosts.length === 0) return `${count}${unreachableNote}`
  const withoutFiles = hasUnitDrift === true ? 'drift in units' : 'no drift'
  const drift = driftCount === 0 ? withoutFiles : `drift in ${pluralize(driftCount, 'file')}`
  return `${count}${unreachableNote} · ${drift}`
}

/** Longer details of a passed check are printed only the first time. */
const maxRepeatedDetailChars = 60
const passedCheckLabels: Partial<Record<RolloutStepPhase, string>> = {
  validated: 'validated',
  gated: 'safety check passed',
}

function createPhaseFormatter(): typeof formatPhase {
  const printed = new Set<string>()
  return (name, detail, isRollback) => {
    const text = formatPhase(name, detail, isRollback)
    const label = passedCheckLabels[name]
    if (label === undefined || detail.length <= maxRepeatedDetailChars) return text
    if (printed.has(text)) return label
    printed.add(text)
    return text
  }
}

function formatPhase(name: RolloutStepPhase, detail: string, isRollback: boolean): string {
  switch (name) {
    case 'staged':
      return `${isRollback ? 'rolling back: ' : ''}staged ${detail}`
    case 'gated':
      return `safety check passed (${detail})`
    case 'armed':
      return `rollback timer set, ${detail}`
    case 'validated':
    case 'activated':
    case 'probed':
      return detail
    case 'confirmed':
      return isRollback ? 'rolled back' : 'confirmed'
  }
}

interface StepPosition {
  readonly step: number
  readonly mergedSteps?: readonly number[]
  readonly steps: number
}

/** For example "3/12", or "3, 5–7/12" for merged steps. */
function formatStepPosition({ step, mergedSteps = [], steps }: StepPosition): string {
  return `${formatStepNumberRanges([step, ...mergedSteps])}/${steps}`
}

/** Abbreviates the list, because a wave can have a hundred hosts. */
function formatHosts(hosts: readonly string[]): string {
  return hosts.length <= 4 ? hosts.join(' ') : `${hosts.slice(0, 3).join(' ')} and ${hosts.length - 3} more`
}

function formatTime(ms: number): string {
  return new Date(ms).toISOString().slice(11, 19)
}
