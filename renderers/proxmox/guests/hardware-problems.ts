/** Reports hardware that a guest cannot have. */
import {
  errorFinding,
  hostLabPath,
  keyErrorFinding,
  warningFinding,
  type Finding,
  type GuestCreateOptions,
  type Lab,
} from '../../renderer.ts'
import { bootDiskSlot } from '../../shared/guests/disks.ts'
import { listUsedSlots } from '../../shared/guests/keys.ts'
import type { VmOrContainerHost } from './select-guests.ts'
import { listServiceOptionLines } from './service-options.ts'

/** qemu-server 9.2.6, USB.pm. */
const maxUsbPorts = 14

export function validateGuestHardware(lab: Lab, host: VmOrContainerHost): readonly Finding[] {
  const { type, create = {} } = host.guest
  const problems =
    type === 'vm'
      ? [...firmwareProblems(host, create), ...slotProblems(host, create), ...passthroughProblems(lab, host, create)]
      : [...bindMountProblems(host, create), ...featureProblems(host, create)]
  return [...problems, ...cloneProblems(host, create)]
}

function firmwareProblems(host: VmOrContainerHost, { secureBoot, firmware }: GuestCreateOptions): readonly Finding[] {
  if (secureBoot !== true || firmware === 'uefi') return []
  const at = hostLabPath(host, 'create', 'secureBoot')
  return [errorFinding('secure-boot-without-uefi', at, 'Secure Boot requires UEFI', 'add  firmware: uefi')]
}

function cloneProblems(host: VmOrContainerHost, create: GuestCreateOptions): readonly Finding[] {
  if (create.clone === undefined) return []
  return (['firmware', 'secureBoot'] as const)
    .filter((key) => create[key] !== undefined)
    .map((key) => {
      const message = `"${key}" has no effect, because a clone takes it from its template`
      return warningFinding('no-effect', hostLabPath(host, 'create', key), message, `remove "${key}"`)
    })
}

function slotProblems(host: VmOrContainerHost, create: GuestCreateOptions): readonly Finding[] {
  const owners = new Map([[bootDiskSlot(create), 'disk']])
  return listUsedSlots(create).flatMap(([slot, key]) => {
    const owner = owners.get(slot)
    owners.set(slot, key)
    if (owner === undefined) return []
    const message = owner === 'disk' ? `${slot} is the first disk` : `"${owner}" already uses ${slot}`
    const help = key === 'disks' ? 'use "disk" and "diskOptions" for it, or a free slot' : 'use a free slot'
    return [keyErrorFinding('disk-slot-taken', hostLabPath(host, 'create', key, slot), message, help)]
  })
}

function featureProblems(host: VmOrContainerHost, { features = [] }: GuestCreateOptions): readonly Finding[] {
  const types = features.flatMap((feature) => feature.split('=').slice(1))
  if (types.length < 2) return []
  return [
    errorFinding(
      'option-set-twice',
      hostLabPath(host, 'create', 'features'),
      '"mount" is listed twice',
      `write  mount=${types.join(';')}`,
    ),
  ]
}

function passthroughProblems(lab: Lab, host: VmOrContainerHost, create: GuestCreateOptions): readonly Finding[] {
  const { pci = [], usb = [], machine, clone, existing } = create
  const at = (...path: readonly (string | number)[]) => hostLabPath(host, 'create', ...path)
  const lacksPcie = machine === undefined ? clone === undefined && existing !== true : !machine.includes('q35')
  const pcieErrors = pci.flatMap(({ pcie }, index) =>
    pcie === true && lacksPcie
      ? [errorFinding('pcie-without-q35', at('pci', index, 'pcie'), 'PCI Express requires q35', 'write  machine: q35')]
      : [],
  )
  const spicePorts =
    usb.length === 0 ? 0 : listServiceOptionLines(lab, host).filter((line) => line.startsWith('usb')).length
  if (spicePorts + usb.length <= maxUsbPorts) return pcieErrors
  const message = `a VM has ${maxUsbPorts} USB ports, and services/proxmox.yaml uses ${spicePorts} of them for SPICE`
  return [...pcieErrors, keyErrorFinding('too-many-usb-devices', at('usb'), message, 'remove a device or a port')]
}

function bindMountProblems(host: VmOrContainerHost, create: GuestCreateOptions): readonly Finding[] {
  return Object.keys(create.bindMounts ?? {}).flatMap((folder) => {
    const at = hostLabPath(host, 'create', 'bindMounts', folder)
    if (Object.hasOwn(create.mounts ?? {}, folder))
      return [keyErrorFinding('mount-point-taken', at, `"mounts" has a disk at ${folder}`, 'use another mount point')]
    if (!/^\/(?:bin|dev|etc|lib|proc|sbin|sys|usr)$/.test(folder)) return []
    const message = `a bind mount at ${folder} would prevent the container from starting`
    return [keyErrorFinding('mount-on-system', at, message, 'use /srv, for example')]
  })
}
