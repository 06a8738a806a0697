/**
 * Finds the settings of a whole VM that are valid alone, but with which it cannot start. `check` asks with the lab's
 * values, and the dry run with the guest's. Follows qemu-server 9.2.6 (QemuServer.pm, Memory.pm, CPUConfig.pm).
 */
import { isPveTrue, parsePvePropertyString } from '../formats/parse-property-string.ts'
import { pluralize } from '../words.ts'
import { canHotplug, type GuestLines } from './kind.ts'

export const conflictRule = 'settings-conflict'

export interface OptionConflict {
  /** The line to report it at. */
  readonly key: string
  /** Completes the sentence "The VM cannot start, because …". */
  readonly reason: string
  readonly help: string
  /** Set if a value that is not known would resolve it. */
  readonly isUncertain?: true
}

export interface VmSettings {
  readonly lines: GuestLines
  /** Whether a key without a line has Proxmox VE's default. Otherwise its value is unknown. */
  readonly isComplete: boolean
}

export function listOptionConflicts(vm: VmSettings): readonly OptionConflict[] {
  return [
    ...findMemoryHotplugConflicts(vm),
    ...findHugePageConflicts(vm),
    ...findNumaConflicts(vm),
    ...findCpuConflicts(vm),
  ]
}

/** A VM with memory hotplug starts with this much, and gets the rest in modules. */
const staticMemoryMiB = 1024
/** The modules double in size after this many. */
const modulesPerSize = 32

function* findMemoryHotplugConflicts(vm: VmSettings): Generator<OptionConflict> {
  const { lines } = vm
  if (!canHotplug(vm, 'memory')) return
  yield* requireNuma(vm, 'hotplug', 'memory hotplug')

  const rival = [...lines.keys()].find((key) => /^(?:numa|virtiofs)\d+$/.test(key))
  if (rival !== undefined) {
    const help = `remove memory from "hotplug", or remove "${rival}"`
    yield { key: 'hotplug', reason: `memory hotplug does not work with "${rival}"`, help }
  }

  const hasLargePages = lines.get('hugepages') === '1024'
  const memory = readMemoryMiB(vm)
  const minimum = staticMemoryMiB * (hasLargePages ? readCount(vm, 'sockets') : 1)
  const usable = roundUpToModules(memory, minimum, hasLargePages ? 1024 : 512)
  if (!(usable > memory)) return
  const reason =
    memory < minimum
      ? `memory hotplug needs at least ${minimum} MiB, and it has ${memory} MiB`
      : `hot-plugged memory comes in modules, which cannot add up to ${memory} MiB`
  yield {
    key: 'hotplug',
    reason,
    help: `write  memory: ${usable}MiB  beside "create", or remove memory from "hotplug"`,
  }
}

function roundUpToModules(memory: number, minimum: number, firstModuleMiB: number): number {
  let total = minimum
  for (let count = 0; total < memory; count++) total += firstModuleMiB * 2 ** Math.floor(count / modulesPerSize)
  return total
}

function* findHugePageConflicts(vm: VmSettings): Generator<OptionConflict> {
  const size = vm.lines.get('hugepages')
  if (size === undefined) return
  yield* requireNuma(vm, 'hugepages', '"hugepages"')
  if (listNumaNodes(vm).length > 0 || canHotplug(vm, 'memory')) return

  // Each socket gets an equal share. With "any", the small pages are used if the large ones do not fit.
  const step = (size === '1024' ? 1024 : 2) * readCount(vm, 'sockets')
  const memory = readMemoryMiB(vm)
  if (!(memory % step > 0)) return
  const reason = `its huge pages need a multiple of ${step} MiB, and it has ${memory} MiB`
  yield { key: 'hugepages', reason, help: `write  memory: ${Math.ceil(memory / step) * step}MiB  beside "create"` }
}

function* requireNuma({ lines, isComplete }: VmSettings, key: string, feature: string): Generator<OptionConflict> {
  if (isPveTrue(lines.get('numa'))) return
  const conflict = { key, reason: `${feature} needs NUMA`, help: 'write  numa: true  under create.options' }
  yield isComplete || lines.has('numa') ? conflict : { ...conflict, isUncertain: true }
}

/** Proxmox VE ignores the nodes unless "numa" is on. */
function* findNumaConflicts(vm: VmSettings): Generator<OptionConflict> {
  const nodes = listNumaNodes(vm)
  if (!isPveTrue(vm.lines.get('numa')) || canHotplug(vm, 'memory')) return

  let total = 0
  for (const [key, node] of nodes) {
    total += Number(node.get('memory'))
    const add = (property: string) => `add ${property} to "${key}"`
    if (!node.has('memory')) yield { key, reason: `"${key}" has no memory`, help: `${add('memory=SIZE')}, in MiB` }
    if (node.has('hostnodes') && !node.has('policy'))
      yield { key, reason: `"${key}" has host nodes, but no policy`, help: add('policy=bind') }
    if (!node.has('hostnodes') && vm.lines.has('hugepages'))
      yield { key, reason: `"hugepages" needs the host nodes of "${key}"`, help: add('hostnodes=0,policy=bind') }
  }

  const memory = readMemoryMiB(vm)
  const [[key] = []] = nodes
  if (key === undefined || !vm.isComplete || !(Math.abs(total - memory) > 0)) return
  const reason = `its NUMA nodes have ${total} MiB together, and it has ${memory} MiB`
  yield { key, reason, help: `write  memory: ${total}MiB  beside "create", or change the memory of the NUMA nodes` }
}

function* findCpuConflicts(vm: VmSettings): Generator<OptionConflict> {
  const { lines, isComplete } = vm
  const vcpus = Number(lines.get('vcpus'))
  const sockets = readCount(vm, 'sockets')
  const maximum = sockets * readCount(vm, 'cores')
  if (vcpus > maximum) {
    const reason = `"vcpus" is ${vcpus}, and it has only ${pluralize(maximum, 'core')}`
    const help = `write  cores: ${Math.ceil(vcpus / sockets)}  under create, or  vcpus: ${maximum}  under create.options`
    yield { key: 'vcpus', reason, help }
  }

  const cpu = parsePvePropertyString(lines.get('cpu') ?? '', 'cputype').get('cputype')
  if (cpu === 'host' && lines.get('kvm') === '0')
    yield {
      key: 'kvm',
      reason: 'the CPU type host needs KVM',
      help: 'write  kvm: true  under create.options, or  cpu: max  under create',
    }

  if (lines.get('bios') === 'ovmf' && /^(?:486|athlon|coreduo|kvm32|pentium[23]?|qemu32)$/.test(cpu ?? ''))
    yield {
      key: 'cpu',
      reason: `UEFI does not work with the 32-bit CPU type ${cpu}`,
      help: 'write  cpu: x86-64-v2-AES  under create',
    }

  const lacksUefi = (lines.get('bios') ?? (isComplete ? 'seabios' : 'ovmf')) !== 'ovmf'
  for (const key of ['amd-sev', 'intel-tdx'].filter((each) => lacksUefi && lines.has(each)))
    yield {
      key,
      reason: `"${key}" needs UEFI`,
      help: `for a new VM, write  firmware: uefi  under create; otherwise remove "${key}"`,
    }
}

function listNumaNodes({ lines }: VmSettings): readonly (readonly [key: string, properties: GuestLines])[] {
  return [...lines].filter(([key]) => /^numa\d$/.test(key)).map(([key, value]) => [key, parsePvePropertyString(value)])
}

/** NaN if it is unknown, so that every comparison is false. */
function readCount({ lines, isComplete }: VmSettings, key: 'cores' | 'sockets'): number {
  return Number(lines.get(key) ?? (isComplete ? 1 : NaN))
}

/** NaN if it is unknown. */
function readMemoryMiB({ lines }: VmSettings): number {
  return Number(parsePvePropertyString(lines.get('memory') ?? 'unknown', 'current').get('current'))
}
