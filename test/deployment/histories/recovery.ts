/** The fifth invariant: once the fault is gone, following each failure's advice leads to exit 0. */
import type { FailureCode } from '../../../scripts/lib/failure-codes.ts'
import type { Failure } from '../../../scripts/lib/failure.ts'
import { diskGiB, firstDiskKey, readClusterState } from './cluster-state.ts'
import type { HistoryBench } from './history-bench.ts'
import { deployAndCheck, settleAndCheck, type HistoryModel, type HistorySystem } from './history.ts'
import { guestSlots, type ModelLab } from './lab-model.ts'
import type { DeployerFlags } from './run-deployer.ts'

/** What an administrator does before deploying again. Null if the advice gives nothing to do but that. */
type Remedy = { readonly lab: ModelLab } | { readonly flags: DeployerFlags } | 'done on the hosts' | 'wait' | null

interface Advice {
  /** Must match the failure's `next`, so that the test does only what the user is told. */
  readonly says: RegExp
  follow(failure: Failure, lab: ModelLab, bench: HistoryBench): Remedy
}

const waitAndRetry: Advice = { says: /again|wait/, follow: () => 'wait' }
const fixAndRetry: Advice = { says: /(deploy|run) again/, follow: fixMistake }

const adviceByCode: Readonly<Partial<Record<FailureCode, Advice>>> = {
  'lease-held': waitAndRetry,
  'lease-lost': waitAndRetry,
  'host-busy': waitAndRetry,
  'host-too-slow': waitAndRetry,
  'command-failed': fixAndRetry,
  'host-refused': fixAndRetry,
  'group-unhealthy': fixAndRetry,
  'guest-create-failed': fixAndRetry,
  'guest-migration-failed': fixAndRetry,
  'guest-relocation-timeout': fixAndRetry,
  'no-safe-order': {
    says: /write {2}disk: \d+GiB|use both ports/,
    follow: ({ what }, lab, bench) => (what.includes('port 2222') ? correctPort(lab) : keepDiskSizes(lab, bench)),
  },
  'deployment-held': {
    says: /--at \w+/,
    follow: ({ next }) => ({ flags: { at: /--at (\w+)/.exec(next)?.[1] ?? '' } }),
  },
  'files-drifted': {
    says: /--override/,
    follow: ({ next }) => ({ flags: { override: next.match(/(?<=--override )\S+/g) ?? [] } }),
  },
  'backup-job-missing': { says: /omit --backup-first/, follow: () => ({ flags: { backupFirst: false } }) },
  'unmanaged-files': { says: /--adopt/, follow: () => ({ flags: { adopt: true } }) },
  'ssh-lockout': { says: /Port 2222|restore the old settings in the lab/, follow: (_, lab) => correctPort(lab) },
  'cluster-config-unsafe': {
    says: /--accept-loss backups@/,
    follow: ({ next }, lab) =>
      lab.hasShortRetention
        ? { lab: { ...lab, hasShortRetention: false } }
        : { flags: { acceptLoss: next.match(/backups@\d+/g) ?? [] } },
  },
  'host-unreachable': {
    says: /^start .*SSH port/,
    follow: (failure, lab, bench) => startStoppedGuests(failure, lab, bench) ?? correctPort(lab),
  },
}

/** Corrects the mistake in the lab that the failure names. */
function fixMistake({ what, where }: Failure, lab: ModelLab, bench: HistoryBench): Remedy {
  if (lab.hasFailingProbe && where.includes('custom.late')) return { lab: { ...lab, hasFailingProbe: false } }
  if (what.includes('bogus') && lab.guests.some(({ hasBadOption }) => hasBadOption))
    return { lab: { ...lab, guests: lab.guests.map((guest) => ({ ...guest, hasBadOption: false })) } }
  return /shrink/.test(what) ? keepDiskSizes(lab, bench) : null
}

/** The advice is to open the port that the lab names. Here that port is the fault, so it is corrected instead. */
function correctPort(lab: ModelLab): Remedy {
  return lab.hasClosedPort ? { lab: { ...lab, hasClosedPort: false } } : null
}

function keepDiskSizes(lab: ModelLab, { hosts }: HistoryBench): Remedy {
  const observed = readClusterState(hosts).guests
  const guests = lab.guests.map((guest) => {
    const actual = diskGiB(observed.get(guest.vmid)?.settings[firstDiskKey(guest.vmid)])
    return actual > guest.diskGiB ? { ...guest, diskGiB: actual } : guest
  })
  return guests.some((guest) => !lab.guests.includes(guest)) ? { lab: { ...lab, guests } } : null
}

function startStoppedGuests({ what, where }: Failure, lab: ModelLab, bench: HistoryBench): Remedy {
  const observed = readClusterState(bench.hosts).guests
  const started = lab.guests.filter(({ vmid, name }) => {
    const guest = observed.get(vmid)
    const isDown = `${what} ${where}`.includes(name) && guest?.isRunning === false
    return isDown && bench.type(guest.node, guestSlots[vmid].tool, 'start', vmid)
  })
  return started.length > 0 ? 'done on the hosts' : null
}

/** A lab can have several mistakes, and some of them only show one after the other. */
const maxRuns = 14

/** Does nothing if the last run ended with 0. `chosen` are the options that the administrator wants in any case. */
export async function recover(model: HistoryModel, system: HistorySystem, chosen: DeployerFlags): Promise<void> {
  let flags = chosen
  for (let runs = 0; model.failed !== null; runs += 1) {
    const { outcome, wasDisturbed, printed } = model.failed
    const fail = (why: string) => new Error(`no recovery: ${why}\n\nThe last run printed:\n${printed}`)
    if (runs === maxRuns) throw fail(`${maxRuns} runs did not lead to exit 0`)
    // An option such as --override is an error once it has been used.
    if (outcome?.refusals === undefined && outcome?.held === undefined) flags = chosen
    const failures = outcome?.refusals ?? (outcome?.failure == null ? [] : [outcome.failure])
    const labBefore = model.lab
    const remedies = failures.map((failure) => {
      const advice = adviceByCode[failure.code]
      if (advice?.says.test(failure.next) !== true) throw fail(`the advice for ${failure.code} is not known`)
      const remedy = advice.follow(failure, model.lab, system.bench)
      if (typeof remedy === 'object' && remedy !== null) {
        if ('lab' in remedy) model.lab = remedy.lab
        else flags = { ...flags, ...remedy.flags }
      }
      return remedy
    })
    if (!wasDisturbed && remedies.every((remedy) => remedy === null))
      throw fail('a run without a fault failed, and its advice gives nothing to correct')
    // --at names the commit before the correction.
    if (model.lab !== labBefore && flags.at !== undefined) flags = { ...flags, at: 'HEAD' }
    await settleAndCheck(model, system)
    await deployAndCheck(model, system, flags, null)
  }
}
