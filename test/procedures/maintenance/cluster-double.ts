/** Runs `maintenance` and `upkeep` on a cluster in memory: the demo lab, alone or with an NFS server among more guests. */
import type { HostCommandRunner } from '../../../scripts/lib/hosts/command-runner.ts'
import type { MaintenanceRequest } from '../../../scripts/lib/procedures/maintenance/plan.ts'
import { runMaintenance, type MaintenanceAction } from '../../../scripts/lib/procedures/maintenance/run-maintenance.ts'
import { addLiveStorageUsers } from '../../../scripts/lib/proxmox/storage-users.ts'
import type { HostFacts } from '../../../scripts/lib/hosts/state/facts.ts'
import { parseMaintenanceRecord } from '../../../scripts/lib/hosts/open-work/records.ts'
import { FailureError } from '../../../scripts/lib/failure.ts'
import type { UpkeepRequest } from '../../../scripts/lib/procedures/upkeep/request.ts'
import { renderVariant } from '../../analysis/variant.ts'
import {
  createGuest,
  createMemoryCluster,
  SimulatedKillError,
  sundayNightMs,
} from '../../deployment/labs/memory-cluster.ts'
import { runCheckedUpkeep } from '../reports/upkeep.ts'

/** web is under HA, cache has a replica on pve2, and gpu is under HA but has a device. app and shop have disks on nas. */
export const createGuests = () => [
  createGuest('dns1', 101, 'pve1'),
  createGuest('dns2', 102, 'pve2'),
  createGuest('web', 110, 'pve1', { hastate: 'started' }),
  createGuest('cache', 111, 'pve1'),
  createGuest('idle', 112, 'pve1', { status: 'stopped' }),
  createGuest('gpu', 113, 'pve1', { hastate: 'started', config: 'dev0: /dev/dri/card0' }),
  createGuest('nas', 120, 'pve1'),
  createGuest('app', 130, 'pve3', { storage: 'share' }),
  createGuest('shop', 131, 'pve1', { storage: 'share', hastate: 'started' }),
]

export const upkeepDemoLab = await renderVariant()
export const maintenanceLab = await renderVariant({
  'requirements.yaml': null,
  'services/proxmox.yaml':
    'version: 9\nstorage:\n  share: { nfs: { server: 10.0.1.70, export: /tank }, content: [rootdir] }\n',
  ...Object.fromEntries(
    createGuests()
      .slice(2)
      .map(({ name, vmid, node, storage }) => [
        `guests/${name}.yaml`,
        `type: lxc\nvmid: ${vmid}\nnode: ${node}\naddresses: { services: 10.0.1.${vmid - 50} }\ncreate: { storage: ${storage} }\n`,
      ]),
  ),
})

const { hosts: bundles } = maintenanceLab.rendering
const manage = (host: string) => ({ ...bundles[host]!, parts: bundles['dns1']!.parts })
/** `upkeep` logs in only to the guests that get files. */
export const managedTarget = {
  ...maintenanceLab.rendering,
  hosts: { ...bundles, app: manage('app'), nas: manage('nas') },
}

const appIsOff = new FailureError({ code: 'host-unreachable', what: 'app is off', where: 'app', now: '', next: '' }, 4)
const plainRequest = {
  apply: true,
  unattended: false,
  fresh: false,
  postponeRestarts: false,
  powerSwitchTried: false,
  backupFirst: false,
  programs: [],
  only: [],
  without: [],
  acceptOutage: [],
  deployerHosts: [],
  reportProgress: () => {},
  findUnitObstacles: () => Promise.resolve([]),
}

/** The demo lab with the first five guests. `archive` has the package versions that its nodes are offered. */
export function createFakeUpkeepHosts(archive: Record<string, string>) {
  const { lab, rendering: target } = upkeepDemoLab
  const cluster = createMemoryCluster(Object.keys(lab.hosts), createGuests().slice(0, 5), archive, sundayNightMs)
  const { hosts, guests, commands, clock } = cluster
  const isDown = (name: string) =>
    hosts[name]?.has['tinc'] === 'bad' ||
    guests.some(({ vmid, status }) => vmid === lab.hosts[name]?.guest?.vmid && status !== 'running')
  const checkGroupHealth: UpkeepRequest['checkGroupHealth'] = (_groups, lost) =>
    Promise.resolve(Object.keys(hosts).find((name) => isDown(name) && !lost.includes(name)) ?? null)
  const run = (more: Partial<UpkeepRequest> = {}) =>
    runCheckedUpkeep(cluster, { ...plainRequest, lab, target, clock, commands, checkGroupHealth, ...more })
  return { ...cluster, run }
}

/** pve1 needs a reboot. Every guest has "onboot", except idle. */
export function createClusterDouble() {
  const { lab, rendering: target } = maintenanceLab
  const cluster = createMemoryCluster(Object.keys(lab.hosts), createGuests())
  const { nodes, guests, state, byName, clock } = cluster
  const inspected: { ha: HostFacts['ha']; facts: Record<string, Partial<HostFacts>> } = { ha: 'armed', facts: {} }
  const setup = Object.assign(cluster.setup, inspected, {
    needsReboot: 'pve1',
    replicated: ['cache', 'app'],
    onboot: new Set(guests.map(({ name }) => name).filter((name) => name !== 'idle')),
  })
  const commands: HostCommandRunner = {
    ...cluster.commands,
    query: (host, args) =>
      host === 'app' && byName(host).status === 'stopped'
        ? Promise.reject(appIsOff)
        : cluster.commands.query(host, args),
  }
  const checkGroupHealth: MaintenanceRequest['checkGroupHealth'] = (groups, lost) => {
    const isDown = ({ id, host }: { id: string; host: string }) =>
      setup.off.has(host) ||
      (id.startsWith('keepalived') ? !state.routers.has(host) : byName(host)?.status === 'stopped' && host !== 'idle')
    const down = groups.flatMap(({ members }) => members).find((each) => !lost.includes(each.host) && isDown(each))
    return Promise.resolve(down === undefined ? null : `${down.id} is down`)
  }
  const inspect = (host: string) => {
    const record = state.records.get(host)
    const maintenance = record === undefined ? {} : { maintenance: parseMaintenanceRecord(host, record) }
    return { host, ha: setup.ha, manifest: target.hosts[host], ...maintenance, ...setup.facts[host] } as HostFacts
  }
  const queryHaState = () => Promise.resolve(setup.ha)
  const request = { ...plainRequest, lab, target, commands, clock, checkGroupHealth, queryHaState }
  const run = (action: MaintenanceAction, more: Partial<MaintenanceRequest> = {}) => {
    const facts = new Map(nodes.filter((node) => !setup.off.has(node)).map((node) => [node, inspect(node)]))
    return runMaintenance({ ...request, node: 'pve1', command: `maintenance ${action} pve1`, facts, ...more }, action)
  }
  const update = (more: Partial<UpkeepRequest> = {}) =>
    runCheckedUpkeep(cluster, { ...request, target: managedTarget, only: [setup.needsReboot], ...more })
  /** Returns false if the command made no more than `writes` changes. */
  const killAfter = async (writes: number, command: () => Promise<unknown>) => {
    setup.writesLeft = writes
    const ending: unknown = await command().catch((error: unknown) => error)
    setup.writesLeft = Infinity
    if (ending instanceof Error && !(ending instanceof SimulatedKillError)) throw ending
    return ending instanceof SimulatedKillError
  }
  const readLiveTarget = () => addLiveStorageUsers(commands, target, () => true)
  return { ...cluster, setup, request, run, update, killAfter, readLiveTarget }
}
