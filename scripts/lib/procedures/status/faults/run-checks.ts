/** Runs the checks of one host once. Its units, probes, containers and backends share one call. */
import { unique } from '../../../../../renderers/shared/collections.ts'
import { isStorageOnNode } from '../../../../../renderers/shared/formats/parse-storage-cfg.ts'
import { parseApplicationPartId } from '../../../../../renderers/shared/model/application.ts'
import { displayCommand } from '../../../../../renderers/shared/plaintext-secrets/hide-secrets.ts'
import { belongsToService, listLabAuthoredServices } from '../../../bundle/lab-authored-services.ts'
import type { LabRendering } from '../../../bundle/rendering.ts'
import type { Clock } from '../../../clock.ts'
import { findBackendFault, queryCheckedProxy } from '../../../deploy/health/backends.ts'
import { findProbeFaults, type ProbeFault } from '../../../deploy/health/probes.ts'
import { queryStorages } from '../../../deploy/health/storages.ts'
import { nullForFailure } from '../../../failure.ts'
import { runReadOnlyHostCommand } from '../../../hosts/client/commands.ts'
import { probeGuestEndpoints } from '../../../hosts/groups/endpoint-probe.ts'
import { hasTimedOut, lastLine, listServiceProblems } from '../../../hosts/probe-failure.ts'
import type { Session } from '../../../hosts/session.ts'
import { filesOfBundle } from '../../../hosts/state/bundle-lookup.ts'
import type { LabInspection } from '../../../hosts/state/survey.ts'
import { mapConcurrently } from '../../../map-concurrently.ts'
import type { PveQueryRunner } from '../../../proxmox/pvesh.ts'
import { listNodeStorages, readStorageConfig, type StorageConfig } from '../../../proxmox/storages.ts'
import type {
  BackendCheck,
  Check,
  ContainerCheck,
  EndpointCheck,
  FailedCheck,
  ProbeCheck,
  StorageCheck,
} from './checks.ts'
import { findFailedUnits } from './read-units.ts'

export interface CheckContext {
  readonly session: Session
  readonly clock: Clock
  readonly rendering: LabRendering
  readonly inspection: LabInspection
  /** Set if the report lists each node's storages anyway. The first attempt then shares that query. */
  readonly cachedQueries?: PveQueryRunner | undefined
}

/** Proxmox VE gives up on most storages within ten seconds, but not on a share that hangs. */
const storageSeconds = 45

/** `earlier` is the result of the previous attempt, and is empty for the first. */
export async function runChecks(
  context: CheckContext,
  host: string,
  checks: readonly Check[],
  earlier: readonly FailedCheck[],
): Promise<readonly FailedCheck[]> {
  const units = checks.filter((each) => each.kind === 'unit')
  const probes = checks.filter((each) => 'probe' in each)
  const containers = checks.filter((each) => each.kind === 'container')
  const endpoints = checks.filter((each) => 'endpoint' in each)
  const backends = checks.filter((each) => each.kind === 'backend')
  const storages = checks.filter((each) => each.kind === 'storage')

  const failed = await Promise.all([
    findFailedUnits(context.session, host, units, earlier),
    findFailedProbes(context, host, probes),
    findFailedContainers(context, host, containers),
    ...endpoints.map((check) => findFailedEndpoint(context, check)),
    findDownBackends(context, host, backends),
    findOfflineStorages(earlier.length === 0 ? context : { ...context, cachedQueries: undefined }, host, storages),
  ])
  return failed.flat()
}

async function findFailedProbes(context: CheckContext, host: string, checks: readonly ProbeCheck[]) {
  const faults = await findProbeFaults(context.session, host, checks)
  return await mapConcurrently(faults, async (fault): Promise<FailedCheck> => ({
    check: checks.find(({ probe }) => probe === fault.probe)!,
    state: fault.state,
    reason: await describeWithoutSecrets(context, host, fault),
    isFinal: fault.result !== undefined && hasTimedOut(fault.result),
  }))
}

async function findFailedContainers({ session }: CheckContext, host: string, checks: readonly ContainerCheck[]) {
  const probes = unique(checks.map(({ health }) => health)).map((probe) => ({ part: '', probe }))
  const faults = await findProbeFaults(session, host, probes)
  return checks.flatMap((check): FailedCheck[] => {
    const fault = faults.find(({ probe }) => probe === check.health)
    if (fault === undefined) return []

    const { result, reason } = fault
    const problems = result === undefined ? null : listServiceProblems(check.health, result)
    if (problems === null) {
      const isFinal = result !== undefined && hasTimedOut(result)
      return [{ check, state: 'unknown', reason: (result && lastLine(result.stderr)) ?? reason, isFinal }]
    }
    const own = problems.filter(({ service }) => service === check.detail).map(({ text }) => text)
    return own.length === 0 ? [] : [{ check, state: 'down', reason: own.join('; ') }]
  })
}

/** These commands have no age key, so they could not redact a secret that the user's own probe prints. */
async function describeWithoutSecrets({ rendering, inspection }: CheckContext, host: string, fault: ProbeFault) {
  const { part, probe, result, reason } = fault
  const manifest = inspection.facts.get(host)?.manifest
  if (result === undefined || hasTimedOut(result) || manifest == null) return reason

  const hasSecrets = filesOfBundle(manifest).some(({ secrets }) => Object.keys(secrets).length > 0)
  if (!hasSecrets || result.stdout + result.stderr === '') return reason
  const ownServices = await listLabAuthoredServices({ ...rendering, hosts: { [host]: manifest } })
  if (!belongsToService(part, ownServices) && parseApplicationPartId(part) === null) return reason

  const finding = probe.exit.includes(result.exit) ? 'printed something else' : `exited with ${result.exit}`
  return `expected "${probe.title}", but ${displayCommand(probe.run)} ${finding} (its output is left out, because it may have a secret)`
}

/** The report already names a guest that is missing, and a node that does not answer. */
async function findFailedEndpoint({ session, inspection }: CheckContext, check: EndpointCheck): Promise<FailedCheck[]> {
  const lost = new Set(inspection.unreachable.keys())
  const { fault, wasAsked, node } = await probeGuestEndpoints(session, [check.endpoint], lost)
  if (fault === null || node === null || lost.has(node)) return []
  return [{ check, state: wasAsked === true ? 'down' : 'unknown', reason: fault }]
}

async function findDownBackends(context: CheckContext, host: string, checks: readonly BackendCheck[]) {
  const proxies = [...Map.groupBy(checks, ({ query }) => query)]
  const failed = await mapConcurrently(proxies, async ([query, ofProxy]) => {
    const reading = await queryCheckedProxy(context, host, query)
    return ofProxy.flatMap((check): FailedCheck[] => {
      const fault = findBackendFault(check.backend, reading)
      return fault === null ? [] : [{ check, state: fault.state, reason: fault.reason }]
    })
  })
  return failed.flat()
}

async function findOfflineStorages(
  { session, cachedQueries }: CheckContext,
  node: string,
  checks: readonly StorageCheck[],
): Promise<readonly FailedCheck[]> {
  if (checks.length === 0) return []
  const commands: PveQueryRunner = {
    query: (host, argv) => runReadOnlyHostCommand(session, host, argv, storageSeconds, { retry: false }),
  }
  const list = () =>
    cachedQueries === undefined
      ? queryStorages(commands, node)
      : listNodeStorages(cachedQueries, node).catch(nullForFailure)
  // "local" is on the root file system, so it is not worth starting a program of Proxmox VE.
  const listed = checks.every(({ name }) => name === 'local') ? [] : await list()
  const isUnlisted = ({ name }: StorageCheck) => listed?.some(({ id }) => id === name) === false
  const config = checks.some(isUnlisted) ? await readStorageConfig(commands, node).catch(nullForFailure) : null

  return checks.flatMap((check): FailedCheck[] => {
    const storage = listed?.find(({ id }) => id === check.name)
    if (storage !== undefined) return storage.isActive ? [] : [{ check, state: 'down', reason: 'is offline' }]
    if (config === null) return [{ check, state: 'unknown', reason: 'the storages cannot be listed' }]
    const reason = explainUnlistedStorage(config, check)
    return reason === null ? [] : [{ check, state: 'down', reason }]
  })
}

/** Null if nothing is wrong. "local" exists even if storage.cfg lacks it. */
function explainUnlistedStorage(config: StorageConfig, { host, name }: StorageCheck): string | null {
  const section = config.get(name)
  if (section === undefined) return name === 'local' ? null : 'is not defined'
  if (!isStorageOnNode(section, host)) return null
  if (section.isSet('disable')) return 'is disabled'
  return name === 'local' ? null : 'is not listed'
}
