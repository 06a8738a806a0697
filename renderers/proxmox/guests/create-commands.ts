/** Plans how each guest is created from its file. */
import { serviceDefinition, type Lab, type GuestCreationPlan, type PerHost } from '../../renderer.ts'
import { firstDiskKind } from '../../shared/guests/disks.ts'
import { completeIdMap } from '../../shared/guests/id-map.ts'
import { formatGuestLines } from '../../shared/guests/keys.ts'
import { listGuestsWithCreateOptions, resolveGuestHardwareSpec, type GuestWithCreateOptions } from './guest-spec.ts'
import type { PveHaDefinition } from '../definition-types.ts'
import type { ProxmoxService } from '../schema.ts'
import {
  formatGuestReplicationJobs,
  listHaGuests,
  addHaGuestsToPveDefinition,
} from '../ha/replication-jobs-and-ha-guests.ts'
import { haFailoverPolicy } from '../ha/failover.ts'
import { listGuestNodePaths } from '../ha/passthrough.ts'
import { buildManagedPveGuestConfigs } from './guest-settings.ts'
import {
  describeGuestSource,
  getsCloudInitDrive,
  resolveContainerTemplate,
  resolveGuestSource,
  type GuestSource,
} from './guest-source.ts'
import { containerCommand, planClone, vmCommands, type NewGuest } from './new-guest-options.ts'
import { describeNicOrder, listNicNeeds } from './nics.ts'
import { planVendorData } from './vendor-data.ts'
import { pveStorageType } from '../storage.ts'

export function planGuestCreation(lab: Lab): PerHost<GuestCreationPlan> {
  const service = serviceDefinition<ProxmoxService>(lab, 'proxmox')
  const { resources = {} } = (service === null ? undefined : addHaGuestsToPveDefinition(lab, service).ha) ?? {}
  const replication = new Map(
    listHaGuests(lab).map((haGuest) => [haGuest.host.name, formatGuestReplicationJobs(haGuest)]),
  )
  const guests = listGuestsWithCreateOptions(lab)
  const managed = new Map(
    (service === null ? [] : buildManagedPveGuestConfigs(lab, service)).map(({ made, lines }) => [made, lines]),
  )
  const hasMounts = guests.some(({ guest }) => guest.create.bindMounts !== undefined)
  const haGuests = hasMounts ? (haFailoverPolicy(lab)?.guests ?? []) : []
  return Object.fromEntries(
    guests.map((host) => {
      const plan = planGuest(lab, host, resources, replication.get(host.name) ?? null, managed.get(host.name) ?? [])
      const ha = haGuests.find(({ guest }) => guest === host.name)
      const nodePaths = listGuestNodePaths(host, ha)
      return [host.name, nodePaths.length === 0 ? plan : { ...plan, nodePaths }]
    }),
  )
}

/**
 * `resources`: the HA resources, keyed by guest name. `replication`: the guest's replication jobs, which must exist
 * before HA manages the guest. `managedLines`: all that the lab says about the guest's configuration.
 */
function planGuest(
  lab: Lab,
  host: GuestWithCreateOptions,
  resources: PveHaDefinition['resources'],
  replication: string | null,
  managedLines: readonly string[],
): GuestCreationPlan {
  const { type, vmid, node, os, create } = host.guest
  const spec = resolveGuestHardwareSpec(lab, host)
  const source = resolveGuestSource(lab, host)
  const vendorData = planVendorData(lab, host)
  const guest = { host, spec, isThin: mayBeThin(lab, spec.storage), vendorVolume: vendorData?.volume ?? null }
  const creation = planCreation(guest, source)
  const isVm = type === 'vm'
  const growsImage = source.kind === 'image' && create.diskGiB === undefined
  const defaultDisk = growsImage ? [...formatGuestLines({ ...create, diskGiB: spec.diskGiB }, [firstDiskKind])] : []
  const settings = source.kind === 'existing' ? [] : [...defaultDisk.map((line) => line.join(': ')), ...managedLines]
  const isSelfContained = vendorData === null && (creation.template !== null || creation.image !== undefined)
  const size =
    source.kind === 'clone'
      ? `on ${spec.storage}`
      : `${spec.diskGiB} GiB on ${spec.storage}, ${spec.memoryMiB} MiB of memory`
  const extras = [...(vendorData === null ? [] : ['cloud-init data']), ...(replication === null ? [] : ['replication'])]
  const nics = spec.nics.length > 1 && source.kind !== 'existing' ? `; ${describeNicOrder(spec.nics)}` : ''
  return {
    node,
    tool: isVm ? 'qm' : 'pct',
    vmid,
    ...creation,
    storage: spec.storage,
    ...(create.restart === false ? { keepsRunning: true } : {}),
    ...(os === 'other' ? { unmanaged: true } : {}),
    ...(vendorData === null ? {} : { vendorData }),
    ...(getsCloudInitDrive(host, source) === false ? { lacksCloudInit: true } : {}),
    ...(isSelfContained ? {} : { substitute: planSubstitute(lab, guest) }),
    ...(settings.length === 0 ? {} : { settings }),
    ...(create.idmap === undefined ? {} : { idMap: completeIdMap(create.idmap) }),
    ...(lab.management.user === 'root' ? {} : { keyUser: lab.management.user }),
    // The guest is added to the HA resources only once it exists. HA would otherwise look for a guest that is on no
    // node (pve-ha-manager 5.2.0, Manager.pm).
    ...(Object.hasOwn(resources, host.name) ? { namedIn: ['/etc/pve/ha/resources.cfg'] } : {}),
    needs: [...listNicNeeds(lab, node, spec.nics), `proxmox@${node}`],
    title: `${isVm ? 'VM' : 'container'} ${vmid} on ${node}: ${size}, ${describeGuestSource(source)}${extras.length === 0 ? '' : `, with ${extras.join(' and ')}`}${nics}`,
  }
}

/** On a storage that the lab does not define, a needless "discard" does no harm. */
function mayBeThin(lab: Lab, id: string): boolean {
  const storage = serviceDefinition<ProxmoxService>(lab, 'proxmox')?.storage?.[id]
  return storage === undefined || !/^(?:lvm|iscsi.*)$/.test(pveStorageType(storage))
}

function planCreation(
  guest: NewGuest,
  source: GuestSource,
): Pick<GuestCreationPlan, 'template' | 'commands' | 'image' | 'download' | 'installer' | 'clone' | 'existing'> {
  if (source.kind === 'existing') return { template: null, commands: [], existing: true }
  if (source.kind === 'clone') return { template: null, commands: [], clone: planClone(guest, source.vmid) }
  if (source.kind === 'template')
    return { template: { name: source.name, storage: source.storage }, commands: [containerCommand(guest)] }
  const { kind, volume, download } = source
  const { diskGiB } = guest.spec
  const base = { template: null, commands: vmCommands(guest, source) }
  if (kind === 'iso')
    return { ...base, installer: download?.url ?? volume, ...(download === undefined ? {} : { download }) }
  return download === undefined
    ? { ...base, image: { volume, diskGiB } }
    : { ...base, download: { ...download, diskGiB } }
}

function planSubstitute(lab: Lab, guest: NewGuest): NonNullable<GuestCreationPlan['substitute']> {
  const { host } = guest
  const source: GuestSource =
    host.guest.type === 'vm'
      ? { kind: 'image', volume: 'local:import/substitute.qcow2' }
      : resolveContainerTemplate(lab, host)
  const { template, commands } = planCreation({ ...guest, vendorVolume: null }, source)
  return { template, commands }
}
