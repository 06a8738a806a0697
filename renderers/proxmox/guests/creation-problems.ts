/** Reports settings under a guest's "create" that cannot be carried out. */
import { hostLabPath, warningFinding, type Lab, type GuestCreateOptions } from '../../renderer.ts'
import { findCreateKeyKind, listCreateKeys, listUsedSlots } from '../../shared/guests/keys.ts'
import { completeIdMap, parseIdRange, type IdRange } from '../../shared/guests/id-map.ts'
import { bootDiskSlot } from '../../shared/guests/disks.ts'
import { proxmoxService, type VmOrContainerHost } from '../definition.ts'
import { acceptsContent } from '../../shared/guests/storage-servers.ts'
import type { Reporter } from '../../shared/model/findings.ts'
import { filterValues } from '../../shared/collections.ts'
import { checkAmbiguousGateway } from './default-route.ts'
import { checkDeviceClaims } from './passthrough.ts'
import { checkGuestSource } from './source-problems.ts'
import { checkGuestSystem } from './system-problems.ts'
import { checkSettingConflicts } from './conflict-problems.ts'
import { checkNicPorts, checkOwnGateway, checkMissingGateway } from './nics.ts'
import { checkCreateOptions, checkSubOptions } from './option-problems.ts'
import { listServiceOptionLines } from './guest-settings.ts'
import { hasCreateOptions, type GuestWithCreateOptions } from './guest-spec.ts'

export function checkGuestCreation(report: Reporter, lab: Lab): void {
  const hasService = proxmoxService(lab) !== null
  for (const host of Object.values(lab.hosts).filter(hasCreateOptions)) {
    const file = report.about(hostLabPath(host))
    const node = lab.hosts[host.guest.node]
    if (node !== undefined && node.platform !== 'proxmox') {
      const message = `${node.name} does not run Proxmox VE, and quorate can only create guests on Proxmox VE nodes`
      file.at('create').keyError('create-without-proxmox', message, `remove "create", and create ${host.name} yourself`)
    } else if (!hasService) {
      const message = `${host.name} has "create", which requires the proxmox service`
      const help = 'add services/proxmox.yaml with the line  version: 9'
      file.at('create').keyError('create-without-service', message, help)
    }
    if (hasService) checkGuest(file, host, lab)
  }
  if (hasService) checkDeviceClaims(report, lab)
}

function checkGuest(file: Reporter, host: GuestWithCreateOptions, lab: Lab): void {
  const { type, create } = host.guest
  const report = file.at('create')
  checkKeysOfOtherType(report, host)
  checkGuestSource(report, host, lab)
  checkGuestSystem(report, host, lab)
  checkDiskStorage(report, host, lab, create.storage)
  for (const [folder, { storage }] of Object.entries(create.mounts ?? {}))
    checkDiskStorage(report.at('mounts', folder), host, lab, storage)
  checkNicPorts(file.at('addresses'), host, lab)
  checkSubOptions(file, host, lab)
  checkIdMap(report.at('idmap'), host)
  checkOwnGateway(file.at('addresses'), host, lab)
  checkMissingGateway(file.at('addresses'), host, lab)
  checkAmbiguousGateway(file.at('addresses'), host, lab)
  checkMounts(report.at('mounts'), create)
  checkKeysIgnoredByHa(report, host)
  if (type === 'vm') {
    checkFirmware(report, create)
    checkSlots(report, create)
    checkBuses(report, host, lab)
  } else {
    checkBindMounts(report.at('bindMounts'), create)
    checkFeatures(report.at('features'), host)
  }
  checkFirmwareOfClone(report, create)
  checkCreateOptions(report.at('options'), host, lab)
  checkSettingConflicts(file, host, lab)
}

/** This has four rules, because their names are released. */
function checkKeysOfOtherType(report: Reporter, { name, guest: { type, create } }: GuestWithCreateOptions): void {
  const [others, own] = type === 'vm' ? ['containers', 'VM'] : ['VMs', 'container']
  for (const key of listCreateKeys(create)) {
    if ((findCreateKeyKind(key)?.only ?? type) === type) continue
    if (key === 'image') {
      const message = 'a container is created from a template, not from an image'
      report.at(key).keyError('image-of-a-container', message, 'use "template" instead, or remove "image"')
      continue
    }
    let rule = 'hardware-of-other-type'
    if (['iso', 'cloudInit'].includes(key)) rule = 'source-for-vms-only'
    if (['template', 'features', 'mounts', 'swap'].includes(key)) rule = 'container-only'
    report.at(key).keyError(rule, `"${key}" applies only to ${others}, and ${name} is a ${own}`, 'remove it')
  }
}

/** Checks only storages that the lab defines, because the others are known only to Proxmox VE. */
function checkDiskStorage(report: Reporter, host: VmOrContainerHost, lab: Lab, id: string | undefined): void {
  const { type, node } = host.guest
  const storages = proxmoxService(lab)?.storage ?? {}
  if (id === undefined || !Object.hasOwn(storages, id)) return
  const content = type === 'vm' ? 'images' : 'rootdir'
  const suitable = Object.keys(filterValues(storages, (storage) => acceptsContent(storage, node, content)))
  if (suitable.includes(id)) return
  const message = `the storage "${id}" cannot store ${type === 'vm' ? 'VM' : 'container'} disks on ${node}`
  const others = suitable.length === 0 ? '' : `use ${suitable.join(' or ')}, or `
  const help = `${others}add ${content} to the "content" of "${id}" in services/proxmox.yaml`
  report.at('storage').error('storage-without-disks', message, help)
}

function checkIdMap(report: Reporter, host: GuestWithCreateOptions): void {
  const { idmap, privileged, clone } = host.guest.create
  if (idmap === undefined) return
  const error = (message: string, help: string) => report.error('idmap-invalid', message, help)
  if (privileged === true)
    return error(`${host.name} is privileged, so its IDs are not mapped`, 'remove "idmap" or "privileged"')
  if (clone !== undefined)
    return error(`${host.name} is a clone, and keeps the ID map of its template`, 'remove "idmap"')
  const lines = completeIdMap(idmap)
  for (const [index, line] of lines.entries()) {
    const range = parseIdRange(line)
    if (range.outside === 0)
      return error(`"${line}" would give the container the rights of root on the node`, 'use another ID of the node')
    if (Math.max(range.inside, range.outside) + range.count >= 2 ** 32)
      return error(`"${line}" goes beyond the largest ID`, 'use IDs up to 4294967294')
    const other = lines.slice(0, index).find((each) => doRangesOverlap(parseIdRange(each), range))
    const help = 'use each ID once; those that you do not list are 100000 plus the ID on the node'
    if (other !== undefined) return error(`"${line}" overlaps with "${other}"`, help)
  }
}

function doRangesOverlap(a: IdRange, b: IdRange): boolean {
  const overlaps = (side: 'inside' | 'outside') => a[side] < b[side] + b.count && b[side] < a[side] + a.count
  return a.kind === b.kind && (overlaps('inside') || overlaps('outside'))
}

function checkMounts(report: Reporter, { mounts = {} }: GuestCreateOptions): void {
  for (const folder of Object.keys(mounts)) {
    if (!/^\/(?:proc|sys)(?:\/|$)|^\/(?:dev|etc|usr|bin|sbin|lib)$/.test(folder)) continue
    const message = `mounting an empty disk at ${folder} would prevent the container from starting`
    report.at(folder).keyError('mount-on-system', message, 'use /srv, for example')
  }
}

function checkKeysIgnoredByHa(report: Reporter, { name, guest }: GuestWithCreateOptions): void {
  if (guest.lossMinutes === undefined) return
  for (const key of ['boot', 'order', 'startDelay'] as const) {
    if (guest.create[key] === undefined || guest.create[key] === true) continue
    const message = `"${key}" has no effect, because HA decides when ${name} starts`
    const help = `remove "${key}" or "survives"`
    report.add([{ ...warningFinding('no-effect', report.at(key).location, message, help), canBeUnset: true }])
  }
}

function checkFirmware(report: Reporter, { secureBoot, firmware }: GuestCreateOptions): void {
  if (secureBoot === true && firmware !== 'uefi')
    report.at('secureBoot').error('secure-boot-without-uefi', 'Secure Boot requires UEFI', 'add  firmware: uefi')
}

function checkSlots(report: Reporter, create: GuestCreateOptions): void {
  const owners = new Map([[bootDiskSlot(create), 'disk']])
  for (const [slot, key] of listUsedSlots(create)) {
    const owner = owners.get(slot)
    owners.set(slot, key)
    if (owner === undefined) continue
    const message = owner === 'disk' ? `${slot} is the first disk` : `"${owner}" already uses ${slot}`
    const help = key === 'disks' ? 'use "disk" and "diskOptions" for it, or a free slot' : 'use a free slot'
    report.at(key, slot).keyError('disk-slot-taken', message, help)
  }
}

/** qemu-server 9.2.6, USB.pm. */
const maxUsbPorts = 14

function checkBuses(report: Reporter, host: GuestWithCreateOptions, lab: Lab): void {
  const { pci = [], usb = [], machine, clone, existing } = host.guest.create
  const lacksPcie = machine === undefined ? clone === undefined && existing !== true : !machine.includes('q35')
  for (const [index, { pcie }] of pci.entries())
    if (pcie === true && lacksPcie)
      report.at('pci', index, 'pcie').error('pcie-without-q35', 'PCI Express requires q35', 'write  machine: q35')
  if (usb.length === 0) return
  const spicePorts = listServiceOptionLines(lab, host).filter((line) => line.startsWith('usb')).length
  if (spicePorts + usb.length <= maxUsbPorts) return
  const message = `a VM has ${maxUsbPorts} USB ports, and services/proxmox.yaml uses ${spicePorts} of them for SPICE`
  report.at('usb').keyError('too-many-usb-devices', message, 'remove a device or a port')
}

function checkBindMounts(report: Reporter, { bindMounts = {}, mounts = {} }: GuestCreateOptions): void {
  for (const folder of Object.keys(bindMounts)) {
    if (Object.hasOwn(mounts, folder)) {
      report.at(folder).keyError('mount-point-taken', `"mounts" has a disk at ${folder}`, 'use another mount point')
    } else if (/^\/(?:bin|dev|etc|lib|proc|sbin|sys|usr)$/.test(folder)) {
      const message = `a bind mount at ${folder} would prevent the container from starting`
      report.at(folder).keyError('mount-on-system', message, 'use /srv, for example')
    }
  }
}

function checkFeatures(report: Reporter, { name, guest }: GuestWithCreateOptions): void {
  const { features = [] } = guest.create
  const types = features.flatMap((feature) => feature.split('=').slice(1))
  if (types.length > 1) report.error('option-set-twice', '"mount" is listed twice', `write  mount=${types.join(';')}`)

  // An empty list is a deliberate choice, and other systems may not use systemd.
  if (features.length === 0 || features.includes('nesting') || guest.os === 'other') return
  const message = `this list replaces the default, so ${name} has no "nesting", without which some systemd units fail`
  report.warning('features-without-nesting', message, `write  features: [${['nesting', ...features].join(', ')}]`)
}

function checkFirmwareOfClone(report: Reporter, create: GuestCreateOptions): void {
  for (const key of ['firmware', 'secureBoot'] as const) {
    if (create.clone === undefined || create[key] === undefined) continue
    const message = `"${key}" has no effect, because a clone takes it from its template`
    report.at(key).warning('no-effect', message, `remove "${key}"`)
  }
}
