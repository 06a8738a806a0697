/** The kinds of guest keys that have one value. */
import { isPveTrue, parsePvePropertyString } from '../formats/parse-property-string.ts'
import {
  describeUnsupportedVolume,
  omitEmptyValues,
  parseWholeNumber,
  readGuestVolume,
  trueIfSet,
} from './config-reader.ts'
import { omitDefaultIdRanges } from './id-map.ts'
import { canHotplug, formatItem, type GuestKeyKind, type GuestLine, type GuestLines, type LabGuest } from './kind.ts'

export const memoryKind: GuestKeyKind = {
  labKeys: ['memory'],
  proxmoxKeys: ['memory'],
  lines: ['memory'],
  type: 'size',
  restart: { when: (_name, guest) => guest.type === 'vm' && !canHotplug(guest, 'memory') },
  format: ({ memoryMiB }) => formatItem('memory', memoryMiB),
  read: (config) => ({
    memoryMiB: parseWholeNumber(parsePvePropertyString(config.take('memory') ?? '', 'current').get('current')),
  }),
}

export const swapKind: GuestKeyKind = {
  labKeys: ['create.swap'],
  proxmoxKeys: ['swap'],
  lines: ['swap'],
  type: 'size',
  only: 'lxc',
  format: ({ swapMiB }) => formatItem('swap', swapMiB),
  read: (config) => ({ swapMiB: parseWholeNumber(config.take('swap')) }),
}

export const coresKind: GuestKeyKind = {
  labKeys: ['create.cores'],
  proxmoxKeys: ['cores', 'smp'],
  lines: ['cores'],
  type: 'number',
  restart: { when: 'vm' },
  format: ({ cores }) => formatItem('cores', cores),
  read: (config) => ({ cores: parseWholeNumber(config.take('cores')) }),
}

export const cpuKind: GuestKeyKind = {
  labKeys: ['create.cpu'],
  proxmoxKeys: ['cpu'],
  lines: ['cpu'],
  type: 'text',
  only: 'vm',
  restart: { when: 'always' },
  format: ({ cpu }) => formatItem('cpu', cpu),
  read: (config) => ({ cpu: config.take('cpu')?.replace(/^cputype=/, '') }),
}

/** Proxmox VE adds a version to the machine type of a Windows VM. A type without one is compared with this line. */
export const unpinnedMachineKey = 'machine/unpinned'

export const machineKind: GuestKeyKind = {
  labKeys: ['create.machine'],
  proxmoxKeys: ['machine'],
  lines: ['machine', unpinnedMachineKey],
  type: 'text',
  only: 'vm',
  label: () => 'machine',
  restart: { when: 'always' },
  format: ({ machine }) => formatItem(/-\d+\.\d/.test(machine ?? '') ? 'machine' : unpinnedMachineKey, machine),
  read: (config) => ({ machine: config.take('machine')?.replace(/^type=/, '') }),
}

/** Every VM has this line, even without the key "machine". */
export function viewUnpinnedMachine(config: GuestLines): readonly GuestLine[] {
  const machine = config.get('machine') ?? 'pc'
  const unpinned = machine.replace(/pc-q35-[^,]*/, 'q35').replace(/pc-(?:i440fx-)?\d[^,]*/, 'pc')
  return config.has('rootfs') ? [] : [[unpinnedMachineKey, config.get('ostype')?.startsWith('w') ? unpinned : machine]]
}

const supportedFeatures: readonly string[] = ['force_rw_sys', 'fuse', 'keyctl', 'mknod', 'nesting']

export const featuresKind: GuestKeyKind = {
  labKeys: ['create.features'],
  proxmoxKeys: ['features'],
  lines: ['features'],
  type: 'words',
  only: 'lxc',
  restart: { when: 'lxc' },
  format: ({ features }) => formatItem('features', features?.map((each) => each.replace(/^[^=]*$/, '$&=1')).join(',')),
  read: (config) => omitEmptyValues({ features: parseFeatures(config.take('features')) }),
}

/** Without the key, a new container would get "nesting". An import writes the empty list after its mounts and devices. */
export const noFeaturesKind: GuestKeyKind = {
  labKeys: [],
  proxmoxKeys: [],
  lines: [],
  only: 'lxc',
  read: ({ values }) => (parseFeatures(values.get('features')).length === 0 ? { features: [] } : {}),
}

function parseFeatures(text = ''): readonly string[] {
  return [...parsePvePropertyString(text)]
    .filter(([name, value]) => name === 'mount' || (isPveTrue(value) && supportedFeatures.includes(name)))
    .map(([name, value]) => (name === 'mount' ? `mount=${value}` : name))
    .toSorted()
}

export const onbootKind: GuestKeyKind = {
  labKeys: ['create.boot'],
  proxmoxKeys: ['onboot'],
  lines: ['onboot'],
  type: 'boolean',
  label: () => 'boot',
  format: ({ boot }) => formatItem('onboot', boot === undefined ? boot : Number(boot)),
  read: (config) => (config.values.has('onboot') ? { boot: isPveTrue(config.take('onboot')) } : {}),
}

export const startupKind: GuestKeyKind = {
  labKeys: ['create.order', 'create.startDelay', 'create.shutdownTimeout'],
  proxmoxKeys: ['startup'],
  lines: ['startup'],
  type: 'number',
  format({ order, startDelay: up, shutdownTimeout: down }) {
    const set = Object.entries({ order, up, down }).filter(([, value]) => value !== undefined)
    return formatItem('startup', set.map((entry) => entry.join('=')).join(','))
  },
  read(config) {
    const startup = parsePvePropertyString(config.take('startup') ?? '', 'order')
    const read = (key: string) => parseWholeNumber(startup.get(key))
    return { order: read('order'), startDelay: read('up'), shutdownTimeout: read('down') }
  },
}

export const tagsKind: GuestKeyKind = {
  labKeys: ['tags'],
  proxmoxKeys: ['tags'],
  lines: ['tags'],
  type: 'words',
  removalGroup: 'always',
  format: ({ tags }) => formatItem('tags', tags?.join(';')),
}

/** The line is "copies: pve1,pve2 rate=…". It describes the guest's jobs in replication.cfg, and HA's code renders it. */
export const replicationKind: GuestKeyKind = {
  labKeys: ['survives'],
  proxmoxKeys: [],
  lines: ['copies'],
  label: () => 'replication',
  removalGroup: 'always',
}

export function listReplicaNodes(lines: GuestLines): readonly string[] {
  return lines.get('copies')?.split(' ')[0]?.split(',') ?? []
}

// The other kinds have no line. They only say how a guest is created or deployed.

export const firmwareKind: GuestKeyKind = {
  labKeys: ['create.firmware'],
  proxmoxKeys: ['bios', 'efidisk#'],
  lines: [],
  type: 'text',
  only: 'vm',
  read: (config) => (config.take('bios') === 'ovmf' ? { firmware: 'uefi' } : {}),
}

export const secureBootKind: GuestKeyKind = {
  labKeys: ['create.secureBoot'],
  proxmoxKeys: [],
  lines: [],
  type: 'boolean',
  only: 'vm',
  read(config) {
    const disk = readGuestVolume(config, config.take('efidisk0') ?? '')
    if (disk.otherOwner !== undefined) config.markUnmanaged(describeUnsupportedVolume('efidisk0', disk))
    if (config.values.get('bios') !== 'ovmf') return {}
    return { secureBoot: trueIfSet(disk.properties.get('pre-enrolled-keys')) }
  },
}

/** The value of "efidisk0" that creates the disk. */
export function formatNewEfiDisk({ secureBoot }: LabGuest, storage: string): string {
  return `${storage}:1,efitype=4m,pre-enrolled-keys=${secureBoot === true ? 1 : 0}`
}

export const privilegedKind: GuestKeyKind = {
  labKeys: ['create.privileged'],
  proxmoxKeys: ['unprivileged'],
  lines: [],
  type: 'boolean',
  only: 'lxc',
  read: (config) => (isPveTrue(config.take('unprivileged')) ? {} : { privileged: true }),
}

export const idMapKind: GuestKeyKind = {
  labKeys: ['create.idmap'],
  proxmoxKeys: ['lxc.idmap'],
  lines: [],
  type: 'words',
  only: 'lxc',
  read(config) {
    const lines = config.take('lxc.idmap') === undefined ? [] : config.listValues('lxc.idmap')
    return omitEmptyValues({ idmap: omitDefaultIdRanges(lines.map((line) => line.replaceAll(/\s+/g, ' '))) })
  },
}

export const sourceKinds: readonly GuestKeyKind[] = [
  { labKeys: ['create.template'], proxmoxKeys: [], lines: [], only: 'lxc' },
  { labKeys: ['create.image'], proxmoxKeys: [], lines: [], only: 'vm' },
  { labKeys: ['create.iso'], proxmoxKeys: ['cdrom'], lines: [], only: 'vm' },
  { labKeys: ['create.cloudInit'], proxmoxKeys: ['cicustom'], lines: [], only: 'vm' },
  { labKeys: ['create.clone'], proxmoxKeys: [], lines: [] },
  {
    labKeys: ['create.existing'],
    proxmoxKeys: [],
    lines: [],
    // A VM's image is unknown. A lost container is only created the same from the default template, on a disk of its size.
    read(config) {
      if (config.type === 'vm') return { existing: true }
      // Proxmox VE detects both from the template.
      const ostype = config.take('ostype')
      config.take('arch')
      const { diskGiB } = readGuestVolume(config, config.values.get('rootfs') ?? '')
      return ostype === 'debian' && diskGiB !== undefined ? {} : { existing: true }
    },
  },
]

export const restartKind: GuestKeyKind = { labKeys: ['create.restart'], proxmoxKeys: [], lines: [], type: 'boolean' }
