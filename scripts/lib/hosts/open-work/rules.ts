/** What each command does when it meets each kind of open work, and the one function that refuses a command for it. Pure. */
import type { FailureCode } from '../../failure-codes.ts'
import { refused } from '../../failure.ts'
import type { OpenWork, OpenWorkKind } from './list.ts'

/** The commands that change hosts. The deployments within `restore` and `rebuild` follow the rules of `deploy`. */
export type ChangingCommand =
  | 'deploy'
  | 'upkeep'
  | 'maintenance start'
  | 'maintenance end'
  | 'restore'
  | 'rebuild'
  | 'restore-test'
  | 'replace'
  | 'release'
  | 'shutdown'
  | 'startup'

/** What a command is about to do. It asks when it has inspected the hosts, and again when it has chosen `hosts`. */
export interface Intent {
  readonly command: ChangingCommand
  readonly apply: boolean
  /** The hosts that it will empty, release, or start `guest` on. */
  readonly hosts?: readonly string[]
  readonly guest?: string
}

/**
 * - refuse: the command stops, or gives up that one guest.
 * - skip: it leaves out what the work concerns, and does the rest.
 * - resume: it continues or undoes the work.
 * - proceed: it runs as usual.
 */
export type OpenWorkAction = 'refuse' | 'skip' | 'resume' | 'proceed'

const conditions = {
  applying: (_work, { apply }) => apply,
  planning: (_work, { hosts }) => hosts !== undefined,
  onItsHost: (work, { hosts = [] }) => hosts.some((host) => work.hosts.includes(host)),
  onItsHostUntilEnding: (work, { hosts = [] }) =>
    work.isEnding !== true && hosts.some((host) => work.hosts.includes(host)),
  runningOnItsHost: (work, { hosts = [] }) =>
    work.isRunning === true && hosts.some((host) => work.hosts.includes(host)),
  applyingWhileRunning: (work, { apply }) => apply && work.isRunning === true,
  onAnotherHost: (work, { hosts = [] }) => hosts.some((host) => !work.hosts.includes(host)),
  onHostWithRecord: (work, { hosts = [] }) => hosts.some((host) => work.recordedOn.includes(host)),
  itsHostAnswers: (work) => work.hosts.some((host) => work.recordedOn.includes(host)),
} satisfies Record<string, (work: OpenWork, intent: Intent) => boolean>

interface ConditionalRule {
  readonly action: OpenWorkAction
  readonly when: keyof typeof conditions
  /** Defaults to "proceed". */
  readonly otherwise?: OpenWorkAction
  /** Replaces the failure code of the kind. */
  readonly code?: FailureCode
}

type Row = Readonly<Record<OpenWorkKind, OpenWorkAction | ConditionalRule>>

/** Guests may be shut down and HA disarmed, and the nodes may power off at any time. */
const refuseToApply = { action: 'refuse', when: 'applying' } as const
const refuseToStartThere = { action: 'refuse', when: 'onItsHost' } as const
const refuseToDeleteRecord = { action: 'refuse', when: 'onHostWithRecord' } as const

const restoreRow: Row = {
  // `maintenance end` waits for the storage of a server that may be the lost guest.
  maintenance: { action: 'refuse', when: 'onItsHostUntilEnding' },
  // The update's health checks may need the lost guest. It drains the node again before it reboots.
  update: 'proceed',
  noout: 'proceed',
  'stopped-guests': 'proceed',
  creation: 'proceed',
  recovery: 'resume',
  relocation: 'proceed',
  destruction: 'proceed',
  'failed-run': 'proceed',
  application: 'proceed',
  shutdown: refuseToApply,
}

export const openWorkRules: Readonly<Record<ChangingCommand, Row>> = {
  deploy: {
    maintenance: 'skip',
    // Only a deployment can correct a file that the new version rejects.
    update: 'proceed',
    noout: 'proceed',
    'stopped-guests': 'resume',
    creation: 'resume',
    // The guest stays out of HA, pools and backup jobs until it runs.
    recovery: 'skip',
    relocation: 'resume',
    destruction: 'resume',
    // Its plan is refused if it would repeat the failed step unchanged.
    'failed-run': 'resume',
    // It is left out until its files change.
    application: 'resume',
    shutdown: 'refuse',
  },
  upkeep: {
    maintenance: 'refuse',
    update: 'resume',
    noout: 'resume',
    // It starts those that its own migration has left, when it resumes that update.
    'stopped-guests': 'proceed',
    // The node would start the guest after it has been drained, or reboot in the middle of its creation.
    creation: { action: 'refuse', when: 'applyingWhileRunning' },
    recovery: 'proceed',
    relocation: 'proceed',
    // A reboot would start the guest, and HA may be ignoring it.
    destruction: refuseToApply,
    'failed-run': 'proceed',
    application: 'proceed',
    shutdown: refuseToApply,
  },
  'maintenance start': {
    maintenance: { action: 'refuse', when: 'onAnotherHost', otherwise: 'resume' },
    // The plan lists this with the other reasons why the node cannot go down.
    update: { action: 'refuse', when: 'planning', code: 'maintenance-blocked' },
    noout: 'proceed',
    // Both `start` and `end` start those that a migration of the same maintenance has left.
    'stopped-guests': 'proceed',
    // The node would start the guest after it was declared safe to power off.
    creation: { action: 'refuse', when: 'runningOnItsHost' },
    recovery: 'proceed',
    relocation: 'proceed',
    destruction: refuseToStartThere,
    'failed-run': 'proceed',
    application: 'proceed',
    shutdown: refuseToApply,
  },
  'maintenance end': {
    maintenance: { action: 'resume', when: 'onItsHost' },
    // `upkeep` waits for this command.
    update: 'proceed',
    noout: 'proceed',
    'stopped-guests': 'proceed',
    creation: 'proceed',
    recovery: 'proceed',
    relocation: 'proceed',
    destruction: 'proceed',
    'failed-run': 'proceed',
    application: 'proceed',
    shutdown: refuseToApply,
  },
  restore: restoreRow,
  rebuild: restoreRow,
  // Unlike a restore, a test can wait until the node has been rebooted.
  'restore-test': { ...restoreRow, update: refuseToStartThere, recovery: 'proceed' },
  replace: {
    // A replacement must see every node that is on. --without deals with one that is off.
    maintenance: { action: 'refuse', when: 'itsHostAnswers' },
    // The work may be waiting for the dead node. The closing deployment does what `deploy` does.
    update: 'proceed',
    noout: 'proceed',
    'stopped-guests': 'resume',
    creation: 'resume',
    recovery: 'skip',
    relocation: 'resume',
    destruction: 'proceed',
    'failed-run': 'resume',
    application: 'proceed',
    shutdown: refuseToApply,
  },
  release: {
    // The other nodes' copies are the only record while the node is off.
    maintenance: refuseToDeleteRecord,
    // The host script would refuse it too, but only after the other hosts have been released.
    update: { ...refuseToDeleteRecord, code: 'host-refused' },
    noout: refuseToDeleteRecord,
    'stopped-guests': refuseToDeleteRecord,
    // Only the node knows which settings it has given the guest so far.
    creation: refuseToDeleteRecord,
    // These two are recorded in /etc/pve, which a release leaves alone.
    recovery: 'proceed',
    relocation: 'proceed',
    destruction: refuseToStartThere,
    'failed-run': 'proceed',
    application: 'proceed',
    shutdown: refuseToApply,
  },
  // The power may be about to fail, so nothing holds up a shutdown.
  shutdown: {
    maintenance: 'proceed',
    update: 'proceed',
    noout: 'proceed',
    'stopped-guests': 'proceed',
    creation: 'proceed',
    recovery: 'proceed',
    relocation: 'proceed',
    destruction: 'proceed',
    'failed-run': 'proceed',
    application: 'proceed',
    shutdown: 'resume',
  },
  // Every other command waits for this one.
  startup: {
    maintenance: 'skip',
    update: 'proceed',
    noout: 'proceed',
    'stopped-guests': 'proceed',
    creation: 'proceed',
    recovery: 'proceed',
    relocation: 'proceed',
    destruction: 'proceed',
    'failed-run': 'proceed',
    application: 'proceed',
    shutdown: 'resume',
  },
}

export function chooseAction(work: OpenWork, intent: Intent): OpenWorkAction {
  const rule = openWorkRules[intent.command][work.kind]
  if (typeof rule === 'string') return rule
  return conditions[rule.when](work, intent) ? rule.action : (rule.otherwise ?? 'proceed')
}

const failureCodes: Partial<Record<OpenWorkKind, FailureCode>> = {
  maintenance: 'node-in-maintenance',
  shutdown: 'shutdown-unfinished',
}

/** Throws a FailureError (exit 4) for the first entry that the command must wait for. */
export function refuseOpenWork(list: readonly OpenWork[], intent: Intent): void {
  const work = list.find((each) => chooseAction(each, intent) === 'refuse')
  if (work === undefined) return
  const { kind, command } = work
  const rule = openWorkRules[intent.command][kind]
  const code = (typeof rule === 'string' ? undefined : rule.code) ?? failureCodes[kind] ?? 'step-pending'
  const where = work.hosts.join(', ')
  const what = intent.guest === undefined ? work.what : `${intent.guest} would start on ${where}, but ${work.what}`
  const next = kind === 'shutdown' ? `to undo it, run "${command}"` : `run "${command}" first`
  throw refused(code, where, { what, next })
}
