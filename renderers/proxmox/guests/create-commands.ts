/**
 * Builds the pct and qm commands that create a guest from its file. The options follow pve-container 6.1.10
 * (API2/LXC.pm) and qemu-server 9.2.6 (API2/Qemu.pm, QemuServer/Cloudinit.pm).
 */
import {
  serviceDefinition,
  defaultDebianRelease,
  type Lab,
  type GuestCreationPlan,
  type PerHost,
} from '../../renderer.ts'
import {
  listGuestsWithCreateOptions,
  resolveGuestHardwareSpec,
  findNodeStorageForContentType,
  type GuestWithCreateOptions,
  type GuestHardwareSpec,
} from './guest-spec.ts'
import { containerNicOptions, listNicNeeds, vmNicOptions } from './nics.ts'
import type { PveHaDefinition } from '../definition-types.ts'
import type { ProxmoxService } from '../schema.ts'
import {
  formatGuestReplicationJobs,
  listHaGuests,
  addHaGuestsToPveDefinition,
} from '../ha/replication-jobs-and-ha-guests.ts'

/** The template storage of a default Proxmox VE installation. */
const defaultTemplateStorage = 'local'

export function planGuestCreation(lab: Lab): PerHost<GuestCreationPlan> {
  const service = serviceDefinition<ProxmoxService>(lab, 'proxmox')
  const { resources = {} } = (service === null ? undefined : addHaGuestsToPveDefinition(lab, service).ha) ?? {}
  const replication = new Map(
    listHaGuests(lab).map((haGuest) => [haGuest.host.name, formatGuestReplicationJobs(haGuest)]),
  )
  return Object.fromEntries(
    listGuestsWithCreateOptions(lab).map((guest) => [
      guest.name,
      planGuest(lab, guest, resources, replication.get(guest.name) ?? null),
    ]),
  )
}

/**
 * `resources`: the HA resources, keyed by guest name. `replication`: the guest's replication jobs, which must exist
 * before HA manages the guest.
 */
function planGuest(
  lab: Lab,
  host: GuestWithCreateOptions,
  resources: PveHaDefinition['resources'],
  replication: string | null,
): GuestCreationPlan {
  const { type, vmid, node, create } = host.guest
  const spec = resolveGuestHardwareSpec(lab, host)
  const isVm = type === 'vm'
  const template = create.template ?? `debian-${host.debian ?? defaultDebianRelease}-standard`
  const size = `${spec.diskGiB} GiB on ${spec.storage}, ${spec.memoryMiB} MiB of memory`
  const settings = [
    ...(isVm ? [`disk: ${spec.diskGiB}G`] : []),
    ...(replication === null ? [] : [`copies: ${replication}`]),
  ]
  return {
    node,
    tool: isVm ? 'qm' : 'pct',
    vmid,
    template: isVm
      ? null
      : { name: template, storage: findNodeStorageForContentType(lab, node, 'vztmpl') ?? defaultTemplateStorage },
    commands: isVm ? vmCommands(host, spec) : [containerCommand(host, spec)],
    storage: spec.storage,
    ...(create.restart === false ? { keepsRunning: true } : {}),
    ...(isVm ? { image: { volume: create.image ?? '', diskGiB: spec.diskGiB } } : {}),
    ...(settings.length === 0 ? {} : { settings }),
    // The guest is added to the HA resources only once it exists. HA would otherwise look for a guest that is on no
    // node (pve-ha-manager 5.2.0, Manager.pm).
    ...(Object.hasOwn(resources, host.name) ? { namedIn: ['/etc/pve/ha/resources.cfg'] } : {}),
    needs: [...listNicNeeds(lab, node, spec.nics), `proxmox@${node}`],
    title: `${isVm ? 'VM' : 'container'} ${vmid} on ${node}: ${size}, from ${isVm ? create.image : template}${replication === null ? '' : ', with replication'}`,
  }
}

/** Command line options by name. Options with a null value are omitted. */
type CommandOptions = Readonly<Record<string, string | number | null>>

function containerCommand(host: GuestWithCreateOptions, spec: GuestHardwareSpec): readonly string[] {
  const { storage, diskGiB, mounts, nics, swapMiB, features } = spec
  const disks = mounts.map((mount, index) => {
    const backup = mount.backup ? ',backup=1' : ''
    return [`mp${index}`, `${storage}:${mount.diskGiB},mp=${mount.folder}${backup}`] as const
  })
  return [
    'pct',
    'create',
    String(host.guest.vmid),
    '{template}',
    ...toArguments({
      hostname: host.name,
      rootfs: `${storage}:${diskGiB}`,
      ...Object.fromEntries(disks),
      ...containerNicOptions(nics),
      swap: swapMiB,
      features: features === '' ? null : features,
      unprivileged: 1,
      'ssh-public-keys': '{keys}',
      ...commonOptions(spec),
    }),
  ]
}

/** The imported disk has the size of the image, so a second command grows it. */
function vmCommands(host: GuestWithCreateOptions, spec: GuestHardwareSpec): readonly (readonly string[])[] {
  const { vmid, create } = host.guest
  const { storage, diskGiB, nics } = spec
  const id = String(vmid)
  const options: CommandOptions = {
    name: host.name,
    ostype: 'l26',
    cpu: 'x86-64-v2-AES',
    agent: 1,
    scsihw: 'virtio-scsi-single',
    scsi0: `${storage}:0,import-from=${create.image ?? ''}`,
    boot: 'order=scsi0',
    ide2: `${storage}:cloudinit`,
    serial0: 'socket',
    vga: 'serial0',
    ...vmNicOptions(nics),
    ciuser: 'root',
    // cloud-init prints the host keys only after the upgrade, which can take longer than quorate waits.
    ciupgrade: 0,
    sshkeys: '{keys}',
    ...commonOptions(spec),
  }
  return [
    ['qm', 'create', id, ...toArguments(options)],
    ['qm', 'disk', 'resize', id, 'scsi0', `${diskGiB}G`],
  ]
}

function commonOptions({ memoryMiB, cores, onboot, startup, tags }: GuestHardwareSpec): CommandOptions {
  return { memory: memoryMiB, cores, onboot, startup, tags: tags === '' ? null : tags }
}

function toArguments(options: CommandOptions): readonly string[] {
  return Object.entries(options).flatMap(([name, value]) => (value === null ? [] : [`--${name}`, String(value)]))
}
