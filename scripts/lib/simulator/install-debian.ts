/**
 * Creates a simulated host as it is before the first deployment: a minimal Debian with the lab's packages and its
 * initial network.
 */
import { chmodSync, existsSync, mkdirSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import type { FileContent, PartPrerequisites } from '../../../renderers/renderer.ts'
import type { HostConfigBundle, LabRendering } from '../bundle/rendering.ts'
import type { UnpackagedProgram } from '../bundle/unpackaged-programs.ts'
import { listLabUnits } from '../hosts/state/boot-units.ts'
import { unique } from '../../../renderers/shared/collections.ts'
import { buildFileBytes, type SecretValueProvider } from '../bundle/fill-placeholders.ts'
import { replaceDhcpWithStaticAddresses } from '../../../renderers/shared/formats/interfaces.ts'
import { isCloudVm } from './bundles.ts'
import { ensureSymlink, resolveHostPath, simStateFolder, writeFileLines, writeWithFolders } from './host-folder.ts'
import { installSimulatedNics, nameFirstNic } from './nics.ts'
import { isDpkgRequirement } from '../../../renderers/shared/model/part.ts'

const folders = [
  'etc/network',
  'etc/systemd/system',
  'lib/systemd/system',
  'proc/sys/kernel/random',
  'root',
  'run/systemd/system',
  'tmp',
  'var/lib',
  'var/log',
]
const stateSubfolders = ['units', 'ip', 'link', 'timers', 'services', 'firing', 'loaded']

/** Units that come with Debian itself, regardless of the lab's packages. */
const debianUnits = ['networking.service', 'ssh.service', 'systemd-sysctl.service', 'multi-user.target']

/**
 * Populates a host's folder, which is directly inside the lab's folder. `routed` lists extra addresses that the provider
 * routes to the host, which respond once the host has configured them. The host has neither the `absent` programs
 * nor their units.
 */
export function installSimulatedDebian(
  folder: string,
  bundle: HostConfigBundle,
  rendering: LabRendering,
  routed: readonly string[],
  absent: readonly UnpackagedProgram[],
): void {
  const sim = join(folder, simStateFolder)
  for (const name of folders) mkdirSync(join(folder, name), { recursive: true })
  for (const name of stateSubfolders) mkdirSync(join(sim, name), { recursive: true })
  for (const { needs } of bundle.parts) {
    for (const name of needs.directories) mkdirSync(resolveHostPath(folder, name), { recursive: true })
    const manual = Object.keys(needs.byHand ?? {}).filter((path) => !absent.some((program) => program.path === path))
    const programs = [...Object.values({ ...listPackages(needs), ...needs.installed }), ...manual]
    for (const path of programs) if (!isDpkgRequirement(path)) writeProgramStub(resolveHostPath(folder, path))
  }
  const parts = bundle.parts.filter((part) => !absent.some((program) => program.part === part))
  writeUnitStubs(folder, { ...bundle, parts })
  if (isCloudVm(rendering, bundle.host)) installSystemdResolved(folder)
  writeSimulatedPackageDatabase(sim, bundle)
  installSimulatedNics(folder, bundle, rendering)
  writeProviderNetwork(sim, bundle, rendering)
  writeFileLines(join(sim, 'host'), [bundle.host])
  writeFileLines(join(sim, 'lab'), [dirname(folder)])
  writeFileLines(join(sim, 'kind'), [bundle.kind])
  writeFileLines(join(sim, 'via'), bundle.way.via)
  const extraAddresses = routed.filter((address) => !bundle.way.addresses.includes(address))
  writeFileLines(join(sim, 'routed'), extraAddresses)
  if (extraAddresses.length > 0) writeFileLines(join(sim, 'dead'), extraAddresses)
  // Bridges that the lab does not manage.
  const bridges = (rendering.guestBridges ?? [])
    .filter(({ node, isCreatedOnDemand }) => node === bundle.host && isCreatedOnDemand === undefined)
    .map(({ name }) => name)
  if (bridges.length > 0) writeFileLines(join(sim, 'bridges'), bridges)
}

/** The unit starts at the next boot. An existing /etc/resolv.conf is kept, because a host's folder may be reused. */
export function installSystemdResolved(folder: string): void {
  const unit = 'systemd-resolved.service'
  writeFileSync(join(folder, 'lib/systemd/system', unit), '[Install]\nWantedBy=multi-user.target\n')
  enableSimulatedUnit(folder, unit)

  writeWithFolders(join(folder, 'run/systemd/resolve/stub-resolv.conf'), 'nameserver 127.0.0.53\n')
  ensureSymlink(folder, 'etc/resolv.conf', '../run/systemd/resolve/stub-resolv.conf')
  writeProgramStub(join(folder, 'usr/bin/resolvectl'))
  ensureSymlink(folder, 'sbin/resolvconf', '../usr/bin/resolvectl')
}

function listPackages({ packages, installers = {} }: PartPrerequisites): PartPrerequisites['packages'] {
  const all = [packages, ...Object.values(installers).map((installer) => installer.packages)]
  return Object.fromEntries(all.flatMap((each) => Object.entries(each)))
}

function writeProgramStub(path: string): void {
  if (existsSync(path)) return
  writeWithFolders(path, '#!/bin/sh\n# Stands for the program: the simulated one is found by PATH.\n')
  chmodSync(path, 0o755)
}

/** Writes Debian's own units and those that the bundle acts on, unless the bundle has the unit's file. */
function writeUnitStubs(folder: string, bundle: HostConfigBundle): void {
  const provided = new Set(bundle.parts.flatMap((part) => part.files.map((file) => file.path.split('/').at(-1))))
  const labUnits = listLabUnits(bundle)
  for (const unit of unique([...debianUnits, ...bundle.parts.flatMap(listActionUnits)]).toSorted()) {
    if (provided.has(unit)) continue
    const file = unitFileName(unit)
    const isEnabled = ['enabled', 'running'].includes(labUnits.get(unit) ?? '')
    const install = isEnabled ? '[Install]\nWantedBy=multi-user.target\n' : ''
    writeFileSync(join(folder, 'lib/systemd/system', file), `[Unit]\nDescription=${file}\n${install}`)
  }
}

function listActionUnits({ onRemove, files }: HostConfigBundle['parts'][number]): readonly string[] {
  const actions = [onRemove, ...files.map(({ onChange }) => onChange)].flatMap(({ acts }) => acts)
  return actions.filter((action) => 'unit' in action).map(({ unit }) => unit)
}

/** For an instance such as tinc@cluster.service, returns the template tinc@.service. */
function unitFileName(unit: string): string {
  return unit.replace(/@[^.]*/, '@')
}

/**
 * Marks every package that the host's parts need as available and installed. A rendering does not say which package
 * provides a unit, so units are assigned to the first package of their part. `sim` is the host's simulation state
 * folder. The simulated apt and dpkg read this database in bin/packages.sh.
 */
export function writeSimulatedPackageDatabase(sim: string, { parts }: HostConfigBundle): void {
  const packages = new Map<string, Set<string>>()
  for (const part of parts) {
    const units = listActionUnits(part).filter((unit) => !unit.includes('@'))
    for (const [index, [name, path]] of Object.entries(listPackages(part.needs)).entries()) {
      const lines = packages.get(name) ?? new Set()
      if (!isDpkgRequirement(path)) lines.add(`path ${path}`)
      if (index === 0 && part.needs.installers === undefined) for (const unit of units) lines.add(`unit ${unit}`)
      packages.set(name, lines)
    }
  }
  for (const folder of ['archive', 'dpkg']) mkdirSync(join(sim, folder), { recursive: true })
  for (const [name, lines] of packages) {
    // Keep the existing entry if the host's folder is being reused.
    if (existsSync(join(sim, 'archive', name))) continue
    writeFileLines(join(sim, 'archive', name), [...lines])
    writeFileSync(join(sim, 'dpkg', name), 'ii\n')
  }
}

/**
 * Simulates a manually configured host, to which quorate has never deployed. Call this after `installSimulatedDebian`.
 * The units start when the host boots.
 */
export function preconfigureSimulatedHost(
  folder: string,
  bundle: HostConfigBundle,
  rendering: LabRendering,
  secrets: SecretValueProvider,
): void {
  const files = bundle.parts.flatMap((part) => part.files)
  for (const { path, content, mode, acceptedLinks } of files) {
    if (acceptedLinks !== undefined && isCloudVm(rendering, bundle.host)) continue
    const text = rendering.contents[content] ?? []
    const serials: Record<string, number> = {}
    for (const piece of text) if (typeof piece === 'object' && 'serial' in piece) serials[piece.serial] = 1
    writeWithFolders(join(folder, path), buildFileBytes(text, secrets, serials))
    chmodSync(join(folder, path), Number.parseInt(mode, 8))
  }
  for (const action of files.flatMap(({ onChange }) => onChange.acts))
    if ('unit' in action && action.do === 'enable') enableSimulatedUnit(folder, action.unit)
}

export function enableSimulatedUnit(folder: string, unit: string): void {
  const link = `etc/systemd/system/multi-user.target.wants/${unit}`
  ensureSymlink(folder, link, `/lib/systemd/system/${unitFileName(unit)}`)
}

interface Stanza {
  readonly device: string
  /** The words of each line. */
  readonly lines: readonly (readonly string[])[]
}

/**
 * Records the network that a rented server is delivered with. It cannot be changed, and a host that leaves it becomes
 * unreachable. It is read from the rendered /etc/network/interfaces (interfaces(5)), and defaults to the management
 * addresses on the first NIC. Only the ports in "cables" have a link.
 */
function writeProviderNetwork(sim: string, bundle: HostConfigBundle, rendering: LabRendering): void {
  const stanzas = parseStanzas(renderedInterfaces(bundle, rendering))
  const isManagementAddress = (address: string) => bundle.way.addresses.includes(address.split('/')[0] ?? '')
  const addresses: string[] = []
  const gateways: string[] = []
  const cables: string[] = []
  for (const stanza of stanzas) {
    const own = optionValues(stanza, 'address').filter(isManagementAddress)
    if (own.length === 0) continue
    for (const address of own) addresses.push(`${stanza.device} ${address}`)
    gateways.push(...optionValues(stanza, 'gateway'))
    for (const port of optionValues(stanza, 'bridge-ports')) cables.push(...physicalPorts(port, stanzas))
  }
  if (addresses.length === 0)
    for (const address of bundle.way.addresses)
      addresses.push(`${nameFirstNic(bundle)} ${address}/${address.includes(':') ? 64 : 24}`)
  writeFileLines(join(sim, 'public'), addresses)
  writeFileLines(join(sim, 'gateways'), gateways)
  writeFileLines(join(sim, 'cables'), cables)
}

/** For a bond, returns its member ports. */
function physicalPorts(port: string, stanzas: readonly Stanza[]): readonly string[] {
  const slaves = stanzas.filter(({ device }) => device === port).flatMap((bond) => optionValues(bond, 'bond-slaves'))
  return slaves.length > 0 ? slaves : [port]
}

function renderedInterfaces(bundle: HostConfigBundle, rendering: LabRendering): string {
  const file = bundle.parts.flatMap((part) => part.files).find(({ path }) => path === '/etc/network/interfaces')
  const text: FileContent = file === undefined ? [] : (rendering.contents[file.content] ?? [])
  return replaceDhcpWithStaticAddresses(text.filter((piece) => typeof piece === 'string').join(''))
}

function parseStanzas(text: string): readonly Stanza[] {
  const blocks = text.split(/^(?=iface\s)/m).filter((block) => block.startsWith('iface'))
  return blocks.map((block) => {
    const [head = [], ...lines] = block.split('\n').map((line) => line.trim().split(/\s+/))
    return { device: head[1] ?? '', lines }
  })
}

function optionValues({ lines }: Stanza, key: string): readonly string[] {
  return lines.filter(([name]) => name === key).map(([, value = '']) => value)
}
