/** Turns the checks that have failed into the faults of a report. Pure. */
import { unique } from '../../../../../renderers/shared/collections.ts'
import { faultRules, formatItemName } from '../../../definition/accepted-faults.ts'
import { describeBackendFault } from '../../../deploy/health/backends.ts'
import { adviseOnOfflineStorage } from '../../../deploy/health/storages.ts'
import { abbreviateHostList } from '../../../hosts/host-selection.ts'
import { adviseToStart, type StoppedGuest } from '../../../proxmox/guests/stopped-guests.ts'
import type { BackendCheck, Check, FailedCheck } from './checks.ts'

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
  const inOrder = failed.filter((each) => !isOfFailedProxy(each, failed)).toSorted((a, b) => position(a) - position(b))
  const identify = (check: Check) => `${check.kind} ${formatItemName(check)}`
  const instances = Map.groupBy(checks, identify)

  const faults: Fault[] = []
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

/** A proxy that is down cannot be asked about any backend, and its own probes already say so. */
function isOfFailedProxy({ check, state }: FailedCheck, all: readonly FailedCheck[]): boolean {
  const isProxyProbe = (other: Check) =>
    other.kind === 'probe' && other.host === check.host && other.name === check.name
  return check.kind === 'backend' && state === 'unknown' && all.some((each) => isProxyProbe(each.check))
}

function describeFailure({ check, state, reason }: FailedCheck, hosts: string, stopped: StoppedGuests): Advice {
  const { name } = check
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

function adviseOnBackend({ backend, query }: BackendCheck, stopped: StoppedGuests): string {
  const server = [...stopped].find(([name]) => Object.hasOwn(backend.servers, name))
  return server === undefined ? query.advice : adviseToStart(...server)
}
