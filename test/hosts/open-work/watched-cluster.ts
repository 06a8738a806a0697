/** Runs commands on the cluster in memory, behind the real table of open work, and checks the nodes after every write. */
import type { LabRendering } from '../../../scripts/lib/bundle/rendering.ts'
import { skipHostsInMaintenance } from '../../../scripts/lib/deploy/holds.ts'
import type { DeploymentRun } from '../../../scripts/lib/engine/run.ts'
import { startRecordedDependants, withDependantsStopped } from '../../../scripts/lib/engine/storage-dependants.ts'
import { asFailure, refused, type Failure } from '../../../scripts/lib/failure.ts'
import type { HostCommandRunner } from '../../../scripts/lib/hosts/command-runner.ts'
import { findMaintenance, listOpenWork } from '../../../scripts/lib/hosts/open-work/list.ts'
import {
  parseMaintenanceRecord,
  parseRecordedGuests,
  type GuestRecovery,
} from '../../../scripts/lib/hosts/open-work/records.ts'
import { refuseOpenWork, type ChangingCommand } from '../../../scripts/lib/hosts/open-work/rules.ts'
import { indexGuestStates } from '../../../scripts/lib/hosts/state/guest-state.ts'
import type { HostFacts } from '../../../scripts/lib/hosts/state/facts.ts'
import { runRestoreTest } from '../../../scripts/lib/procedures/restore-test/restore-test.ts'
import { planGuestRestore } from '../../../scripts/lib/deploy/restore/restore-guests.ts'
import type { RestoreContext } from '../../../scripts/lib/deploy/restore/request.ts'
import { updateWithoutStoppedGuests } from '../../../scripts/lib/procedures/upkeep/rolling-update.ts'
import { formatLabStatus } from '../../../scripts/lib/review/text/lab-state-text.ts'
import { createGuest } from '../../deployment/labs/memory-cluster.ts'
import { createClusterDouble, managedTarget } from '../../procedures/maintenance/cluster-double.ts'

export type WatchedCluster = ReturnType<typeof createWatchedCluster>
type Double = ReturnType<typeof createClusterDouble> & { recoveries: GuestRecovery[] }
type Command = (cluster: Double, host: string) => Promise<{ readonly failure: Failure | null } | void>

const target: LabRendering = managedTarget
const managedHosts = Object.keys(target.hosts).filter((host) => target.hosts[host]!.parts.length > 0)
const isOff = ({ byName }: Double, host: string) => byName(host)?.status === 'stopped'

/** What inspect.sh would report about the double's records. */
function inspect(cluster: Double): ReadonlyMap<string, HostFacts> {
  const { hosts, state, guests, recoveries, setup } = cluster
  const inspectHost = (host: string) => {
    const [{ note, stoppedGuests }, record] = [hosts[host]!, state.records.get(host)]
    const isUpkeepOpen = note.includes('"turn"')
    return {
      host,
      ha: setup.ha,
      manifest: target.hosts[host],
      guests,
      recoveries,
      ...(record !== undefined && { maintenance: parseMaintenanceRecord(host, record) }),
      isUpkeepOpen,
      hasStoppedGuests: stoppedGuests !== '',
      recordedGuests: {
        ...(isUpkeepOpen && { update: parseRecordedGuests('update', note) }),
        ...(stoppedGuests !== '' && { 'stopped-guests': parseRecordedGuests('stopped-guests', stoppedGuests) }),
      },
    } as unknown as HostFacts
  }
  return new Map(managedHosts.filter((host) => !isOff(cluster, host)).map((host) => [host, inspectHost(host)]))
}

const listWork = (cluster: Double) => listOpenWork(inspect(cluster), target)

/** The guests that count as stopped on purpose, by the rule of `findStoppedGuests`, which needs a session. */
function findStopped(cluster: Double) {
  const own = listWork(cluster).flatMap(({ kind, down }) => (kind === 'update' ? [] : down))
  const names = managedHosts.filter((host) => isOff(cluster, host) && !own.includes(host))
  return new Map(names.map((name) => [name, { ...cluster.byName(name), tool: 'pct' as const }]))
}

/** Gives `status` no guests. It would retract its words for a running one, but an administrator may have read them. */
function findNodeCalledSafe(cluster: Double): string | undefined {
  if (cluster.state.records.size === 0) return undefined
  const facts = inspect(cluster)
  const record = findMaintenance(facts, target.hosts)
  if (record === undefined) return undefined
  const since = new Date(record.since).toISOString()
  const maintenance = { ...record, since, alertsHeldUntil: since, hosts: [] }
  const text = formatLabStatus(
    { format: 1, lab: target.lab, hosts: {}, maintenance, openWork: listOpenWork(facts, target) },
    0,
  )
  return /^ *safe to power off/m.test(text) ? record.node : undefined
}

const maintain =
  (action: 'start' | 'end'): Command =>
  (cluster, node) =>
    cluster.run(action, { node, target, facts: inspect(cluster), without: [...findStopped(cluster).keys()] })

const procedures = {
  'maintenance start': maintain('start'),
  'maintenance end': maintain('end'),
  /** With a host, that host needs a reboot, and is selected with --only. */
  upkeep(cluster, host) {
    if (cluster.hosts[host]?.boot === 0) cluster.hosts[host].says['look'] = 'restart a package requires it'
    const updating = listWork(cluster).flatMap(({ kind, hosts }) => (kind === 'update' ? hosts : []))
    const request = { ...cluster.request, target, only: host === '' ? [] : [host] }
    return updateWithoutStoppedGuests(request, findStopped(cluster), updating)
  },
  /** Only the part that starts and stops dependants. With a storage server, it has a step that restarts that guest. */
  async deploy(cluster, server) {
    const run = { ...cluster.request, target, progress: {}, report() {} } as unknown as DeploymentRun
    const inspection = { facts: inspect(cluster), unreachable: new Map(), reachableErrors: new Map() }
    const { facts } = skipHostsInMaintenance(run, inspection)
    const context = { run }
    for (const { host, hasStoppedGuests } of facts.values())
      if (hasStoppedGuests) await startRecordedDependants(context, host)
    if (facts.has(server))
      await withDependantsStopped(context, cluster.byName(server).node, server, async () => cluster.reboot(server))
    cluster.recoveries = cluster.recoveries.filter(({ record }) => record.state !== 'started')
  },
  /** Continues a restore that has only the start left. The plan is real, and the start is simulated. */
  async restore(cluster, name) {
    const { vmid, node } = Object.assign(cluster.byName(name), { config: `hostname: ${name}` })
    const record = { state: 'stopped' } as const
    cluster.recoveries = [{ vmid, node, record }]
    const context = { ...cluster.request, nodes: cluster.nodes, command: 'restore', openWork: listWork(cluster) }
    const guest = target.guestOrder!.find((each) => each.vmid === vmid)!
    const state = indexGuestStates(inspect(cluster)).get(vmid)
    await planGuestRestore(context as unknown as RestoreContext, { guest, node, state }, [])
    cluster.byName(name).status = 'running'
    cluster.recoveries = [{ vmid, node, record: { state: 'started' } }]
  },
  /** A real dry run decides whether the temporary guest runs. */
  async 'restore-test'(cluster, name) {
    const request = { ...cluster.request, apply: false, token: '', openWork: listWork(cluster) }
    const result = await runRestoreTest(request, request.lab.hosts[name]!)
    if (result.failure === null) cluster.guests.push(createGuest('temporary', 900, cluster.byName(name).node))
    return result
  },
} satisfies Partial<Record<ChangingCommand, Command>>

/** The double has no backups, so this adds one of dns1. */
function answerBackupQuery([, verb, path]: readonly string[]): string | undefined {
  if (verb === 'extractconfig') return 'hostname: dns1\nrootfs: local:subvol-101-disk-0,size=1G\n'
  if (verb !== 'get' || !path?.endsWith('/content')) return undefined
  return JSON.stringify([{ volid: 'local:backup/vzdump-lxc-101.tar', vmid: 101, ctime: 1 }])
}

/** The double itself throws if a node reboots under a guest. */
export function createWatchedCluster() {
  const cluster: Double = { ...createClusterDouble(), recoveries: [] }
  const { guests, hosts, setup, request } = cluster
  setup.needsReboot = ''
  /** Collected, because a command might catch an error. */
  const violations = new Set<string>()
  const checkSafeNode = () => {
    const safe = findNodeCalledSafe(cluster)
    for (const { name, node, status } of guests)
      if (node === safe && status !== 'stopped')
        violations.add(`${name} runs on ${node}, which is called safe to power off`)
  }
  const inner = { ...request.commands }
  Object.assign(request.commands, {
    async query(host, args) {
      if (isOff(cluster, host)) throw refused('host-unreachable', host, { what: `${host} is off`, next: '' })
      const stdout = answerBackupQuery(args)
      if (stdout !== undefined) return { exit: 0, stdout, stderr: '' }
      const result = await inner.query(host, args)
      // A restore test needs the size of its storage.
      return { ...result, stdout: result.stdout.replaceAll(/"avail":(\d+)/g, '$&,"total":$1') }
    },
    async run(host, args) {
      const result = await inner.run(host, args)
      if (hosts[host]!.boot > 0) hosts[host]!.says = {}
      checkSafeNode()
      return result
    },
  } satisfies Partial<HostCommandRunner>)

  /** `line` is such as "upkeep pve1", or a command that the list names. Returns its failure, or null. */
  const execute = async (line: string): Promise<Failure | null> => {
    const [, name, host = ''] = /^(?:quorate )?((?:maintenance )?\S+)(?: (\w+))?/.exec(line)!
    const command = name as keyof typeof procedures
    try {
      refuseOpenWork(listWork(cluster), { command, apply: true })
      return (await procedures[command](cluster, host))?.failure ?? null
    } catch (error) {
      return asFailure(error).failure
    } finally {
      checkSafeNode()
      if (guests.at(-1)!.name === 'temporary') guests.pop()
    }
  }
  return {
    ...cluster,
    execute,
    violations,
    listWork: () => listWork(cluster),
    findNodeCalledSafe: () => findNodeCalledSafe(cluster),
  }
}
