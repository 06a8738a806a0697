/**
 * Finds what a VM lacks to start, and the devices that it must not take. vzdump starts a stopped VM, paused, to read its
 * disks (qemu-server 9.2.6, enforce_vm_running_for_backup).
 */
import { listConfiguredVolumes, parseGuestVolume } from '../../../../renderers/shared/formats/parse-guest-config.ts'
import { parsePvePropertyString } from '../../../../renderers/shared/formats/parse-property-string.ts'
import { pciKind, usbKind } from '../../../../renderers/shared/guests/devices.ts'
import { isProxmoxKeyOfKind, parseGuestKey } from '../../../../renderers/shared/guests/keys.ts'
import { nicKind } from '../../../../renderers/shared/guests/nics.ts'
import { doClaimsOverlap } from '../../../../renderers/shared/guests/node-ties.ts'
import { nullForFailure } from '../../failure.ts'
import type { HostCommandRunner } from '../../hosts/command-runner.ts'
import { isStopped, queryGuestPower } from '../../proxmox/guest-power.ts'
import { findPathProblems } from '../../proxmox/guests/passthrough/missing-paths.ts'
import { findPassthroughProblems, queryNodeDevices } from '../../proxmox/guests/passthrough/node-devices.ts'
import { readGuestViews } from '../../proxmox/storage-users.ts'
import { listStorageVolumes, queryImageSizeBytes } from '../../proxmox/storages.ts'
import type { DoomedGuest, Obstacle } from './doomed-guest.ts'

interface StartProblem {
  /** The setting of the VM. */
  readonly key: string
  readonly what: string
}

export async function findVmStartObstacles(
  commands: HostCommandRunner,
  guest: DoomedGuest,
): Promise<readonly Obstacle[]> {
  const { node, vmid } = guest
  const problems = [
    ...(await findMissingFiles(commands, guest)),
    ...(await findMissingNodeDisks(commands, guest)),
    ...(await findMissingBridges(commands, guest)),
    ...(await findUnavailableDevices(commands, guest)),
  ]
  return problems.map(({ key, what }) => ({
    what: `its final backup must start it, but ${what} (${key})`,
    next: `first deploy it without that setting or, if the lab does not set that, run "qm set ${vmid} --delete ${key}" on ${node}`,
  }))
}

/** Its ISOs, its hook script, and its cloud-init snippets. */
async function findMissingFiles(
  commands: HostCommandRunner,
  { node, config }: DoomedGuest,
): Promise<readonly StartProblem[]> {
  const problems: StartProblem[] = []
  for (const [key, value] of config.values) {
    const files = key === 'cicustom' ? [...parsePvePropertyString(value).values()] : [parseGuestVolume(value).source]
    for (const file of files.filter((each) => /^[\w.-]+:(?:iso|snippets)\//.test(each)))
      if (!(await hasFile(commands, node, file))) problems.push({ key, what: `${node} has no file ${file}` })
  }
  return problems
}

/** Listing a storage also mounts it. A file that is not listed may still exist, for example in a subfolder. */
async function hasFile(commands: HostCommandRunner, node: string, volume: string): Promise<boolean> {
  const listed = await listStorageVolumes(commands, node, volume.split(':')[0]!, {}).catch(nullForFailure)
  if (listed?.some(({ id }) => id === volume) === true) return true
  return (await queryImageSizeBytes(commands, node, volume).catch(nullForFailure)) !== null
}

async function findMissingNodeDisks(
  commands: HostCommandRunner,
  { node, config }: DoomedGuest,
): Promise<readonly StartProblem[]> {
  const volumes = listConfiguredVolumes([...config.values].map(([key, value]) => ({ key, value, line: '' })))
  const disks = volumes.filter(({ key, source }) => source.startsWith('/') && !key.startsWith('unused'))
  const paths = disks.map(({ key, source }) => ({ key, path: source, resource: 'device' as const, sharedWith: [] }))
  return await findPathProblems(commands, node, paths)
}

async function findMissingBridges(
  commands: HostCommandRunner,
  { node, config }: DoomedGuest,
): Promise<readonly StartProblem[]> {
  const problems: StartProblem[] = []
  for (const [key, value] of config.values) {
    const bridge = isProxmoxKeyOfKind(nicKind, key) ? parsePvePropertyString(value).get('bridge') : undefined
    if (bridge !== undefined && (await commands.query(node, ['ip', 'link', 'show', 'dev', bridge])).exit !== 0)
      problems.push({ key, what: `${node} has no bridge ${bridge}` })
  }
  return problems
}

/** An address may by now be that of the node's own NIC or disk controller, or another VM may have the device. */
async function findUnavailableDevices(
  commands: HostCommandRunner,
  guest: DoomedGuest,
): Promise<readonly StartProblem[]> {
  const settings = [...guest.config.values].filter(([key]) =>
    [pciKind, usbKind].some((kind) => isProxmoxKeyOfKind(kind, key)),
  )
  if (settings.length === 0) return []
  const devices = await queryNodeDevices(commands, guest.node)

  const problems: StartProblem[] = []
  for (const [key, value] of settings) {
    const wanted = parseDevices(key, value)
    problems.push(...findPassthroughProblems(wanted, devices, true).map(({ what }) => ({ key, what })))

    for (const { address, mdev } of wanted.pci) {
      const user = address === undefined || mdev !== undefined ? null : await findPciUser(commands, guest, address)
      if (user !== null) problems.push({ key, what: `VM ${user} is using the PCI device ${address}` })
    }
  }
  return problems
}

function parseDevices(key: string, value: string): Parameters<typeof findPassthroughProblems>[0] {
  const properties = parsePvePropertyString(value, 'host')
  const [mapping, mdev] = [properties.get('mapping'), properties.get('mdev')]
  const host = (properties.get('host') ?? '').toLowerCase().replaceAll('0x', '')

  if (isProxmoxKeyOfKind(usbKind, key)) {
    const source = host.includes(':') ? { id: host } : { port: host }
    return { pci: [], usb: [mapping === undefined ? source : { mapping }] }
  }
  const sources = mapping === undefined ? host.split(';').map((address) => ({ address })) : [{ mapping }]
  return { pci: sources.map((source) => ({ ...source, ...(mdev !== undefined && { mdev }) })), usb: [] }
}

/** Returns the VMID of another VM that is running with the device. */
async function findPciUser(
  commands: HostCommandRunner,
  { node, vmid }: DoomedGuest,
  address: string,
): Promise<number | null> {
  const claim = (id: string) => ({ resource: 'pci', id: id.replace(/^0000:/, ''), isExclusive: true }) as const
  const others = (await readGuestViews(commands, node)).filter((each) => each.node === node && each.vmid !== vmid)

  for (const other of others) {
    const names = [...other.view.keys()]
      .map((key) => parseGuestKey(key))
      .flatMap(({ kind, name }) => (kind === pciKind ? name : []))
    const hasDevice = names.some((name) => doClaimsOverlap(claim(name.replaceAll('-', ':')), claim(address)))
    if (hasDevice && !isStopped(await queryGuestPower(commands, other))) return other.vmid
  }
  return null
}
