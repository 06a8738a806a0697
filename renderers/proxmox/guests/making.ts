/**
 * The commands that make a guest, by what its own file says. Their options were read in pve-container 6.1.10 (API2/LXC.pm) and qemu-server 9.2.6
 * (API2/Qemu.pm, QemuServer/Cloudinit.pm).
 */
import { netId, serviceOf, unsaidRelease, type Lab, type NewGuest, type PerHost } from '../../renderer.ts'
import { madeGuests, shapeOf, storageWith, type MadeGuest, type Shape } from './guest-shape.ts'
import type { Ha } from '../definition.ts'
import type { ProxmoxService } from '../schema.ts'
import { copiesOf, survivors, withSurvivors } from '../ha/survivors.ts'

/** What an installed Proxmox VE has for templates. */
const usualTemplates = 'local'

export function making(lab: Lab): PerHost<NewGuest> {
  const service = serviceOf<ProxmoxService>(lab, 'proxmox')
  const { resources = {} } = (service === null ? undefined : withSurvivors(lab, service).ha) ?? {}
  const replication = new Map(survivors(lab).map((survivor) => [survivor.host.name, copiesOf(survivor)]))
  return Object.fromEntries(
    madeGuests(lab).map((guest) => [guest.name, newGuest(lab, guest, resources, replication.get(guest.name) ?? null)]),
  )
}

/** `resources`: guests in the care of HA, by name. `replication`: its jobs, which have to exist before HA gets the guest. */
function newGuest(lab: Lab, host: MadeGuest, resources: Ha['resources'], replication: string | null): NewGuest {
  const { type, vmid, node, create } = host.guest
  const shape = shapeOf(lab, host)
  const isVm = type === 'vm'
  const template = create.template ?? `debian-${host.debian ?? unsaidRelease}-standard`
  const size = `${shape.diskGiB} GiB on ${shape.storage}, ${shape.memoryMiB} MiB of memory`
  const settings = [
    ...(isVm ? [`disk: ${shape.diskGiB}G`] : []),
    ...(replication === null ? [] : [`copies: ${replication}`]),
  ]
  return {
    node,
    tool: isVm ? 'qm' : 'pct',
    vmid,
    template: isVm ? null : { name: template, storage: storageWith(lab, node, 'vztmpl') ?? usualTemplates },
    commands: isVm ? vmCommands(host, shape) : [containerCommand(host, shape)],
    storage: shape.storage,
    ...(create.restart === false ? { keepsRunning: true } : {}),
    ...(isVm ? { image: { volume: create.image ?? '', diskGiB: shape.diskGiB } } : {}),
    ...(settings.length === 0 ? {} : { settings }),
    // HA would look for it on no node (pve-ha-manager 5.2.0, Manager.pm).
    ...(Object.hasOwn(resources, host.name) ? { namedIn: ['/etc/pve/ha/resources.cfg'] } : {}),
    needs: [...shape.feet.map(({ network }) => netId(network, node)), `proxmox@${node}`],
    title: `${isVm ? 'VM' : 'container'} ${vmid} on ${node}: ${size}, from ${isVm ? create.image : template}${replication === null ? '' : ', with replication'}`,
  }
}

/** Options by their names; those without a value are left out. */
type Options = Readonly<Record<string, string | number | null>>

function containerCommand(host: MadeGuest, shape: Shape): readonly string[] {
  const { storage, diskGiB, mounts, feet, swapMiB, features } = shape
  const disks = mounts.map((mount, index) => {
    const backup = mount.backup ? ',backup=1' : ''
    return [`mp${index}`, `${storage}:${mount.diskGiB},mp=${mount.folder}${backup}`] as const
  })
  const cards = feet.map(({ bridge, at }, index) => {
    return [`net${index}`, `name=eth${index},bridge=${bridge},${at.join(',')}`] as const
  })
  return [
    'pct',
    'create',
    String(host.guest.vmid),
    '{template}',
    ...words({
      hostname: host.name,
      rootfs: `${storage}:${diskGiB}`,
      ...Object.fromEntries(disks),
      ...Object.fromEntries(cards),
      swap: swapMiB,
      features: features === '' ? null : features,
      unprivileged: 1,
      'ssh-public-keys': '{keys}',
      ...usualOptions(shape),
    }),
  ]
}

/** The disk comes out as large as the image, and is grown then. */
function vmCommands(host: MadeGuest, shape: Shape): readonly (readonly string[])[] {
  const { vmid, create } = host.guest
  const { storage, diskGiB, feet } = shape
  const id = String(vmid)
  const cards = feet.flatMap(({ bridge, at }, index) => {
    const isMtu = (each: string) => each.startsWith('mtu=')
    const card = ['virtio', `bridge=${bridge}`, ...at.filter(isMtu)].join(',')
    const addresses = at.filter((each) => !isMtu(each)).join(',')
    return [[`net${index}`, card] as const, [`ipconfig${index}`, addresses] as const]
  })
  const options: Options = {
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
    ...Object.fromEntries(cards),
    ciuser: 'root',
    // cloud-init prints the host keys only after the upgrade, which can take longer than quorate waits.
    ciupgrade: 0,
    sshkeys: '{keys}',
    ...usualOptions(shape),
  }
  return [
    ['qm', 'create', id, ...words(options)],
    ['qm', 'disk', 'resize', id, 'scsi0', `${diskGiB}G`],
  ]
}

function usualOptions({ memoryMiB, cores, onboot, startup, tags }: Shape): Options {
  return { memory: memoryMiB, cores, onboot, startup, tags: tags === '' ? null : tags }
}

function words(options: Options): readonly string[] {
  return Object.entries(options).flatMap(([name, value]) => (value === null ? [] : [`--${name}`, String(value)]))
}
