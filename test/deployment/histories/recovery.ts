/**
 * The fifth invariant. What a commit broke, a revert or a correction repairs without an option. After a fault or an edit
 * on the hosts, following each failure's advice leads to exit 0.
 */
import { existsSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import type { FailureCode } from '../../../scripts/lib/failure-codes.ts'
import type { Failure } from '../../../scripts/lib/failure.ts'
import { diskGiB, firstDiskKey, readClusterState } from './cluster-state.ts'
import type { HistoryBench } from './history-bench.ts'
import { deployAndCheck, settleAndCheck, type HistoryModel, type HistorySystem } from './history.ts'
import { keepDoomedGuests, nodeNames, type ModelLab } from './lab-model.ts'
import { nasExport } from './nas.ts'
import { setMemberState } from './pool.ts'
import type { DeployerFlags, DeployerRun } from './run-deployer.ts'
import { correctSite } from './site.ts'

interface Advice {
  /** Must match the failure's `next`, so that the test does only what the user is told. */
  readonly says: RegExp
  /** The options that the advice names. */
  flags?(next: string): DeployerFlags
  /** Runs the command that the advice names. */
  act?(next: string, bench: HistoryBench): void
  /** Makes the edit that the advice names. */
  edit?(lab: ModelLab, next: string): Partial<ModelLab>
}

/** What only a person can decide, because it concerns their edits, their data, or a VM that they have stopped. */
const decisions: Readonly<Partial<Record<FailureCode, Advice>>> = {
  'files-drifted': { says: /--override/, flags: (next) => ({ override: next.match(/(?<=--override )\S+/g) ?? [] }) },
  'hardware-conflict': { says: /has its data, attach it on/, act: attachDisks },
  'guest-rename-refused': { says: /^start \S+ \("qm start \d+" on \w+\)/, act: startVm },
  'guest-not-destroyable': { says: /remove "destroy"/, edit: (lab) => keepDoomedGuests(lab) },
  'guest-conflict': { says: /rename that file to/, edit: useOldNames },
  'unmanaged-files': { says: /--adopt/, flags: () => ({ adopt: true }) },
  'backup-job-missing': { says: /omit --backup-first/, flags: () => ({ backupFirst: false }) },
  'cluster-config-unsafe': {
    says: /--accept-loss backups@/,
    flags: (next) => ({ acceptLoss: next.match(/backups@\d+/g) ?? [] }),
  },
}

/** A person also decides about an outage, if the commit does not change the member that is down. */
function findDecision({ code, next }: Failure, { pool }: ModelLab, { hosts }: HistoryBench): Advice | undefined {
  const node = nodeNames.find((name) => code === 'group-unhealthy' && next.startsWith(`repair custom.pool@${name} `))
  if (code === 'guest-conflict' && !next.includes('rename that file to')) return undefined
  if (node === undefined) return decisions[code]

  const isUnchanged = readClusterState(hosts).files[`${node}:/etc/pool.conf`] === `${pool?.[node]}\n`
  return isUnchanged ? { says: /on the host/, act: () => setMemberState(hosts, node, 'up') } : undefined
}

function useOldNames({ guests }: ModelLab, next: string): Partial<ModelLab> {
  const renames = next.matchAll(/guests\/(\w+)\.yaml, or rename that file to (\w+)\.yaml/g)
  const oldNames = new Map([...renames].map(([, name, old]) => [name, old]))
  return { guests: guests.map((guest) => ({ ...guest, name: oldNames.get(guest.name) ?? guest.name })) }
}

function startVm(next: string, bench: HistoryBench): void {
  const [, vmid = '', node = ''] = /"qm start (\d+)" on (\w+)/.exec(next) ?? []
  bench.type(node, 'qm', 'start', vmid)
}

/** The copies that a move leaves all have the same data in this model. */
function attachDisks(next: string, bench: HistoryBench): void {
  for (const [, volume = '', node = '', command = ''] of next.matchAll(
    /(\S+) has its data, attach it on (\w+): ([^;]+)/g,
  ))
    bench.type(node, ...command.replace('VOLUME', volume).split(' '))
}

const waitAndRetry: Advice = { says: /again|wait/ }
const retry: Advice = { says: /(deploy|run) again/ }

/** Accepted only if a fault or a killed run has disturbed the hosts. */
const adviceAfterFaults: Readonly<Partial<Record<FailureCode, Advice>>> = {
  'lease-held': waitAndRetry,
  'lease-lost': waitAndRetry,
  'host-busy': waitAndRetry,
  'host-too-slow': waitAndRetry,
  'command-failed': retry,
  'host-refused': retry,
  'group-unhealthy': retry,
  'guest-create-failed': retry,
  'guest-migration-failed': retry,
  'guest-relocation-timeout': retry,
  'host-unreachable': { says: /^(?:start|check the network and sshd of) .*SSH port/ },
  'deployment-held': { says: /--at \w+/, flags: (next) => ({ at: /--at (\w+)/.exec(next)?.[1] ?? '' }) },
}

function correctServices(lab: ModelLab): ModelLab {
  return { ...lab, ...(lab.site && { site: correctSite(lab.site) }), nasExport: lab.nasExport && nasExport }
}

/** Whether the lab cannot work on any hosts. */
export function hasMistake(lab: ModelLab): boolean {
  const hasBrokenService = JSON.stringify(correctServices(lab)) !== JSON.stringify(lab)
  return hasBrokenService || lab.hasFailingProbe || lab.hasClosedPort || lab.guests.some((guest) => guest.hasBadOption)
}

/** Returns the same object if the lab has no mistake. Reads no advice. */
function correctMistakes(lab: ModelLab, { hosts }: HistoryBench): ModelLab {
  const observed = readClusterState(hosts).guests
  const corrected = {
    ...correctServices(lab),
    guests: lab.guests.map((guest) => ({
      ...guest,
      name: (observed.has(guest.vmid) ? undefined : readDestroyedName(hosts, guest.vmid)) ?? guest.name,
      diskGiB: Math.max(guest.diskGiB, diskGiB(observed.get(guest.vmid)?.settings[firstDiskKey(guest.vmid)])),
      hasBadOption: false,
    })),
    hasFailingProbe: false,
    hasClosedPort: false,
    hasShortRetention: false,
  }
  return JSON.stringify(corrected) === JSON.stringify(lab) ? lab : corrected
}

/** Under any other name, a destroyed guest's file describes another guest, which must not get the VMID. */
function readDestroyedName(hosts: HistoryBench['hosts'], vmid: number): string | undefined {
  const path = join(hosts.folder('pve1'), `etc/pve/quorate/destroyed/${vmid}`)
  return existsSync(path) ? (JSON.parse(readFileSync(path, 'utf8')) as { name: string }).name : undefined
}

export function listFailures({ outcome }: DeployerRun): readonly Failure[] {
  return outcome?.refusals ?? (outcome?.failure == null ? [] : [outcome.failure])
}

/** Deploys a revert or a correction. Throws unless that succeeds, or only waits for a person's decision. */
export async function deployRepair(model: HistoryModel, system: HistorySystem, flags: DeployerFlags): Promise<void> {
  await settleAndCheck(model, system)
  const run = await deployAndCheck(model, system, flags, null)
  const isExcused = (failure: Failure) =>
    findDecision(failure, model.lab, system.bench) !== undefined ||
    (failure.code === 'deployment-held' && model.hasFaultFailedStep)
  if (!listFailures(run).every(isExcused))
    throw new Error(`a revert or a correction did not deploy. The run printed:\n${run.printed}`)
}

/** Some refusals only show one after the other. */
const maxRuns = 8

/** Does nothing if the last run ended with 0. `chosen` are the options that the administrator wants in any case. */
export async function recover(model: HistoryModel, system: HistorySystem, chosen: DeployerFlags): Promise<void> {
  let flags = chosen
  for (let runs = 0; model.failed !== null; runs += 1) {
    const { outcome, printed } = model.failed
    const fail = (why: string) => new Error(`no recovery: ${why}\n\nThe last run printed:\n${printed}`)
    if (runs === maxRuns) throw fail(`${maxRuns} runs did not lead to exit 0`)
    // An option such as --override is an error once it has been used.
    if (outcome?.refusals === undefined) flags = chosen
    const corrected = correctMistakes(model.lab, system.bench)
    // The administrator may have edited the lab since the failure, so the advice may be outdated.
    if (corrected !== model.failed.lab) {
      model.lab = corrected
      flags = chosen
    } else {
      const wasFault = model.failed.wasDisturbed || !model.failed.wasAlone
      for (const failure of listFailures(model.failed)) {
        const { code, next } = failure
        const isAfterFault = wasFault || (code === 'deployment-held' && model.hasFaultFailedStep)
        const advice =
          findDecision(failure, model.lab, system.bench) ?? (isAfterFault ? adviceAfterFaults[code] : undefined)
        if (advice?.says.test(next) !== true) throw fail(`${code} has neither a mistake as its cause nor known advice`)
        flags = { ...flags, ...advice.flags?.(next) }
        advice.act?.(next, system.bench)
        if (advice.edit !== undefined) model.lab = { ...model.lab, ...advice.edit(model.lab, next) }
      }
    }
    await deployRepair(model, system, flags)
  }
}
