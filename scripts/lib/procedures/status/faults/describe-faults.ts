/** Turns the checks that have failed into the faults of a report. Pure. */
import { unique } from '../../../../../renderers/shared/collections.ts'
import { applicationRuntimePartId } from '../../../../../renderers/shared/model/application.ts'
import { pluralize } from '../../../../../renderers/shared/words.ts'
import { faultRules, formatItemName } from '../../../definition/accepted-faults.ts'
import { describeBackendFault } from '../../../deploy/health/backends.ts'
import { adviseOnOfflineStorage } from '../../../deploy/health/storages.ts'
import { abbreviateHostList } from '../../../hosts/host-selection.ts'
import { adviseToStart, type StoppedGuest } from '../../../proxmox/guests/stopped-guests.ts'
import type { BackendCheck, Check, ContainerCheck, FailedCheck } from './checks.ts'

/** Something that is deployed, and is not known to work. `rule` and `subject` exempt it in `acceptWarnings`. */
export interface Fault {
  readonly rule: (typeof faultRules)[Check['kind']]
  readonly subject: string
  readonly hosts: readonly string[]
  /** "unknown" if it could not be read. */
  readonly state: FailedCheck['state']
  readonly what: string
  readonly next: string
}

type Advice = Pick<Fault, 'what' | 'next'>
type StoppedGuests = ReadonlyMap<string, StoppedGuest>

/** A backend or storage that fails alike on all hosts that have checked it is one fault. */
export function describeFaults(
  failed: readonly FailedCheck[],
  checks: readonly Check[],
  stopped: StoppedGuests,
): readonly Fault[] {
  const position = ({ check }: FailedCheck) => checks.indexOf(check)
  const sorted = failed.filter((each) => !isOfFailedProxy(each, failed)).toSorted((a, b) => position(a) - position(b))
  const inOrder = sorted.filter((each) => !isUncheckedContainer(each))
  const identify = (check: Check) => `${check.kind} ${formatItemName(check)}`
  const instances = Map.groupBy(checks, identify)

  const faults = [...describeUncheckedContainers(sorted.filter(isUncheckedContainer))]
  for (const alike of Map.groupBy(inOrder, ({ check, state }) => `${state} ${identify(check)}`).values()) {
    const { check, state } = alike[0]!
    const isShared = check.kind === 'backend' || check.kind === 'storage'
    const isEverywhere = isShared && alike.length === instances.get(identify(check))?.length

    for (const group of isEverywhere ? [alike] : alike.map((each) => [each])) {
      const hosts = group.map((each) => each.check.host)
      const reason = unique(group.map((each) => each.reason)).join('; ')
      const subject = isEverywhere ? formatItemName(check) : `${hosts.join()}:${formatItemName(check)}`
      const advice = describeFailure({ ...group[0]!, reason }, abbreviateHostList(hosts), stopped)
      faults.push({ rule: faultRules[check.kind], subject, hosts, state, ...advice })
    }
  }
  return faults
}

function isUncheckedContainer({ check, state }: FailedCheck): boolean {
  return check.kind === 'container' && state === 'unknown'
}

/** One fault for each host, because the cause is usually its Docker. */
function describeUncheckedContainers(failed: readonly FailedCheck[]): readonly Fault[] {
  return [...Map.groupBy(failed, ({ check }) => check.host)].map(([host, own]) => {
    const parts = unique(own.map(({ check }) => check.name))
    const name = parts.length === 1 ? parts[0]! : applicationRuntimePartId
    const subject = parts.length === 1 ? name : pluralize(parts.length, 'application')
    const what = `the containers of ${subject} on ${host} cannot be checked (${own[0]!.reason})`
    const next = `on ${host}, see "systemctl status docker", and start or repair Docker`
    return { rule: faultRules.container, subject: `${host}:${name}`, hosts: [host], state: 'unknown', what, next }
  })
}

/** A proxy that is down cannot be asked about any backend, and its own probes already say so. */
function isOfFailedProxy({ check, state }: FailedCheck, all: readonly FailedCheck[]): boolean {
  const isProxyProbe = (other: Check) =>
    other.kind === 'probe' && other.host === check.host && other.name === check.name
  return check.kind === 'backend' && state === 'unknown' && all.some((each) => isProxyProbe(each.check))
}

function describeFailure({ check, state, reason }: FailedCheck, hosts: string, stopped: StoppedGuests): Advice {
  const { name } = check
  if (check.kind === 'container') return describeFailedContainer(check, reason)
  if (check.kind === 'backend') {
    const proxy = `${name} on ${hosts}`
    const what = describeBackendFault({ name: check.backend.name, state, reason }, proxy)
    if (state === 'down') return { what, next: adviseOnBackend(check, stopped) }
    return { what, next: `check that ${proxy} is running, and read its journal` }
  }

  if (check.kind === 'storage') {
    const storage = `the backup storage "${name}"`
    if (state === 'unknown')
      return { what: `${storage} may be offline on ${hosts}, because ${reason}`, next: 'see "pvesm status" there' }
    return { what: `${storage} ${reason} on ${hosts}`, next: adviseOnOfflineStorage(name) }
  }

  if (state === 'unknown') {
    const subject = check.kind === 'unit' ? name : `a probe of ${name}`
    return { what: `${subject} on ${hosts} cannot be checked (${reason})`, next: `repair ${hosts}, and run again` }
  }
  if (check.kind === 'unit') {
    const next = `on ${hosts}, read "journalctl -u ${name}", repair the cause, and run "systemctl start ${name}"`
    return { what: `${name} on ${hosts} ${reason}`, next }
  }
  const next = `read the service's log on ${hosts} and repair it, or correct the probe in the lab if that is wrong`
  return { what: `a probe of ${name} on ${hosts} fails: ${reason}`, next }
}

function describeFailedContainer({ host, detail, application }: ContainerCheck, reason: string): Advice {
  const { name, project } = application
  const start = `run "quorate-app up ${name}" to start what is missing, stopped or replaced`
  const read = `read "docker compose --project-name ${project} logs --tail 50 ${detail}" if it fails by itself`
  return { what: `${name} on ${host}: ${reason}`, next: `on ${host}, ${start}, or ${read}` }
}

function adviseOnBackend({ backend, query }: BackendCheck, stopped: StoppedGuests): string {
  const server = [...stopped].find(([name]) => Object.hasOwn(backend.servers, name))
  return server === undefined ? query.advice : adviseToStart(...server)
}
