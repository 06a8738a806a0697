/** Reports the settings of a guest that are valid alone, but cannot work together. */
import type { Lab } from '../../renderer.ts'
import { isPveTrue, parsePvePropertyString } from '../../shared/formats/parse-property-string.ts'
import { driveKeyPattern } from '../../shared/guests/disks.ts'
import { describeGuestKey, formatGuestLines, listGuestItems, listUsedSlots } from '../../shared/guests/keys.ts'
import type { GuestItem, GuestLines } from '../../shared/guests/kind.ts'
import { isProxmoxNicKey } from '../../shared/guests/nics.ts'
import { conflictRule as rule, listOptionConflicts, type VmSettings } from '../../shared/guests/option-conflicts.ts'
import { formatSubOptionValue } from '../../shared/guests/sub-options.ts'
import type { Reporter } from '../../shared/model/findings.ts'
import { listVmCreationOptions } from './create-commands.ts'
import { listServiceOptionLines } from './guest-settings.ts'
import type { GuestWithCreateOptions } from './guest-spec.ts'

/** `path` is in the guest's file, and `reason` completes the sentence "The guest cannot start, because …". */
type ConflictReporter = (path: NonNullable<GuestItem['path']>, reason: string, help: string) => void

export function checkSettingConflicts(file: Reporter, host: GuestWithCreateOptions, lab: Lab): void {
  const { type, create } = host.guest
  // An import writes what an existing guest has. The dry run knows whether a deployment would cause the conflict.
  const reportProblem = (item: Reporter, message: string, help: string) =>
    create.existing === true ? item.warning(rule, message, help) : item.acceptableError(rule, message, help)
  const reportConflict: ConflictReporter = (path, reason, help) =>
    reportProblem(file.at(...path), `${host.name} cannot start, because ${reason}`, help)
  if (type === 'lxc') {
    checkContainerOptions(reportConflict, host)
    return checkMountFeature(file.at('create'), host)
  }

  const vm = readVmSettings(lab, host)
  for (const { key, reason, help, isUncertain } of listOptionConflicts(vm)) {
    const path = key === 'cpu' ? ['create', key] : ['create', 'options', key]
    if (isUncertain === true) file.at(...path).warning(rule, `${reason}, which this file does not turn on`, help)
    else reportConflict(path, reason, help)
  }
  checkMachine(reportConflict, host, vm)
  for (const item of listGuestItems({ ...create, type })) checkDisk(reportConflict, item)
  checkDisplay(reportConflict, file.at('create', 'options', 'vga'), vm)

  const missing = findMissingBootDevice(host, vm)
  if (missing === undefined) return
  const message = `Proxmox VE rejects this boot order, because ${host.name} has no ${missing}`
  reportProblem(file.at('create', 'options', 'boot'), message, `remove ${missing} from "boot", or add that device`)
}

/** A clone has its template's other values, and an existing VM its own. */
function readVmSettings(lab: Lab, host: GuestWithCreateOptions): VmSettings {
  const created = listVmCreationOptions(lab, host)
  const own = formatGuestLines({ ...host.guest.create, memoryMiB: host.memoryMiB })
  const ofService = listServiceOptionLines(lab, host).map((line) => line.split(': ') as [string, string])
  return { lines: new Map([...(created ?? []), ...own, ...ofService]), isComplete: created !== null }
}

/** Without its USB 3 controller, which only these systems get, a VM has fewer ports (qemu-server 9.2.6, USB.pm). */
const oldUsb = { ports: 5, exceptFor: /^(?:l26|win8|win1\d)$/ }

/** Follows qemu-server 9.2.6, Machine.pm and PCI.pm. */
function checkMachine(report: ConflictReporter, host: GuestWithCreateOptions, { lines, isComplete }: VmSettings): void {
  const { machine = '', pci = [], usb = [] } = host.guest.create
  const isQ35 = machine.includes('q35')
  if (machine.includes('viommu=intel') && !isQ35)
    report(['create', 'machine'], 'the Intel vIOMMU needs q35', "write  machine: 'q35,viommu=intel'")
  if (machine.includes('aw-bits=') && !machine.includes('viommu='))
    report(['create', 'machine'], 'aw-bits needs a vIOMMU', 'add viommu=virtio to "machine", or remove aw-bits')

  const display = readDisplay(lines) ?? (isComplete ? 'std' : 'none')
  for (const [index, { address = '00:02', options = {}, primaryGpu, romBar, mdev }] of pci.entries()) {
    if (!isPveTrue(String(options['legacy-igd']))) continue
    const refuse = (reason: string, help: string) =>
      report(['create', 'pci', index, 'options', 'legacy-igd'], `"legacy-igd" ${reason}`, help)
    if (!/:02(?:\.0)?$/.test(address))
      refuse(
        'works only for the device 00:02.0',
        `write  address: 0000:00:02.0  under create.pci[${index}], or remove "legacy-igd"`,
      )
    if (isQ35) refuse('does not work with q35', 'write  machine: pc  under create, or remove "legacy-igd"')
    if (display !== 'none') refuse('must be the only display', 'write  vga: none  under create.options')
    if (romBar === false) refuse("needs the device's ROM", 'remove "romBar"')
    if (primaryGpu === true) refuse('does not work with "primaryGpu"', 'remove "primaryGpu"')
    if (mdev !== undefined) refuse('does not work with "mdev"', 'remove one of the two')
  }

  const ostype = lines.get('ostype') ?? 'l26'
  if (usb.length <= oldUsb.ports || oldUsb.exceptFor.test(ostype)) return
  const reason = `it has only ${oldUsb.ports} USB ports with the "ostype" ${ostype}`
  report(['create', 'usb'], reason, 'remove a device, or pass a USB controller through under "pci"')
}

/** The limits follow parse_drive in qemu-server 9.2.6, and throttle_is_valid in QEMU. */
function checkDisk(report: ConflictReporter, item: GuestItem): void {
  const { key, options, path = [], optionsPath = [...path, 'options'] } = item
  if (options === undefined) return
  const values = new Map(Object.entries(options).map(([name, value]) => [name, formatSubOptionValue(name, value)]))
  const refuse = (name: string, reason: string, help: string) =>
    report([...optionsPath, name], `"${name}" of ${describeGuestKey(key)} ${reason}`, help)
  const suggest = (line: string) => `write  ${line}  under ${optionsPath.join('.')}`

  const cache = values.get('cache') ?? 'none'
  if (values.get('aio') === 'native' && ['writeback', 'writethrough', 'unsafe'].includes(cache))
    refuse(
      'aio',
      `is native, which does not work with the cache mode ${cache}`,
      `${suggest('aio: threads')}, or  cache: none`,
    )

  const readLimit = (name: string) => Number(values.get(name) ?? 0)
  for (const name of values.keys()) {
    const [, unit, direction = '', burst = ''] = /^(mbps|iops)(_rd|_wr)?(_max)?$/.exec(name) ?? []
    const lengthOf = /^(\w+_max)_length$/.exec(name)?.[1]?.replace(/^bps/, 'mbps')
    if (lengthOf !== undefined && !values.has(lengthOf))
      refuse(name, `needs "${lengthOf}"`, `add "${lengthOf}", or remove "${name}"`)
    if (unit === undefined || !(readLimit(name) > 0)) continue

    const total = `${unit}${burst}`
    const steady = `${unit}${direction}`
    if (direction !== '' && readLimit(total) > 0)
      refuse(name, `cannot be combined with "${total}"`, 'remove one of the two')
    else if (burst !== '' && (readLimit(steady) === 0 || readLimit(steady) > readLimit(name)))
      refuse(
        name,
        `is for bursts, and needs a lower limit in "${steady}"`,
        `${suggest(`${steady}: ${readLimit(name)}`)}, or a lower limit`,
      )
  }
}

function checkDisplay(report: ConflictReporter, item: Reporter, { lines, isComplete }: VmSettings): void {
  const display = readDisplay(lines) ?? ''
  const isSerial = display.startsWith('serial')
  if ((isSerial || display === 'none') && lines.get('vga')?.includes('clipboard=vnc') === true)
    report(item.location.path, `the display ${display} has no clipboard`, 'remove clipboard=vnc from "vga"')
  if (!isSerial || !isComplete || lines.has(display)) return
  const message = `the console is on ${display}, but the VM has no such port`
  item.warning(rule, message, `write  ${display}: socket  under create.options`)
}

function readDisplay(lines: GuestLines): string | undefined {
  return parsePvePropertyString(lines.get('vga') ?? 'memory=', 'type').get('type')
}

/** The numbers of PCI and USB devices are chosen on the node. */
function findMissingBootDevice({ guest: { create } }: GuestWithCreateOptions, vm: VmSettings): string | undefined {
  if (!vm.isComplete) return undefined
  const order = parsePvePropertyString(vm.lines.get('boot') ?? '').get('order') ?? ''
  const slots = listUsedSlots(create).map(([slot]) => slot)
  const devices = order.split(';').filter((device) => driveKeyPattern.test(device) || isProxmoxNicKey(device))
  return devices.find((device) => !vm.lines.has(device) && !slots.includes(device))
}

/** Follows pve-container 6.1.10, API2/LXC/Status.pm and LXC/Config.pm. */
function checkContainerOptions(
  report: ConflictReporter,
  { guest: { create }, addresses }: GuestWithCreateOptions,
): void {
  const isUnprivileged = create.privileged !== true && create.existing !== true
  for (const { options, path = [], optionsPath = [...path, 'options'] } of listGuestItems({ ...create, type: 'lxc' }))
    if (isUnprivileged && isPveTrue(String(options?.['quota'])))
      report([...optionsPath, 'quota'], 'an unprivileged container cannot have quotas', 'remove "quota"')

  for (const { network, options = {} } of Object.values(addresses)) {
    if (options['ip6'] !== 'auto' || !isPveTrue(String(options['host-managed']))) continue
    const help = `write  ip6: dhcp  under "options" in addresses.${network}, or remove "host-managed"`
    report(['addresses', network, 'options', 'ip6'], 'a NIC that the node manages cannot use SLAAC', help)
  }
}

/** The kernel mounts network file systems only outside a user namespace. The container starts all the same. */
function checkMountFeature(report: Reporter, { name, guest: { create } }: GuestWithCreateOptions): void {
  const { features = [], privileged, clone, existing } = create
  if (privileged === true || clone !== undefined || existing === true) return
  const type = features.join().match(/(?<=mount=|;)(?:nfs4?|cifs|smb3)\b/)?.[0]
  if (type === undefined) return
  const message = `${name} is unprivileged, so it cannot mount ${type} although "features" allows that`
  report.at('features').warning(rule, message, 'mount the share on the node, and list it under "bindMounts"')
}
