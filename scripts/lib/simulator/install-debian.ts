/**
 * Creates a simulated host as it is before the first deployment: a minimal Debian with the lab's packages and its
 * initial network.
 */
import { chmodSync, existsSync, mkdirSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import type { HostAction } from '../../../renderers/renderer.ts'
import type { HostConfigBundle, LabRendering } from '../bundle/rendering.ts'
import { listLabUnits } from '../hosts/state/boot-units.ts'
import { unique } from '../../../renderers/shared/collections.ts'
import { writeSimulatedPackageDatabase } from './package-database.ts'
import { deriveProviderNetwork } from './provider-network.ts'

/**
 * The folder, relative to a host's root, where the simulated programs keep their state. It survives reboots, except for
 * the volatile parts that host.ts clears.
 */
export const simStateFolder = 'run/sim'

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

const installSection = '[Install]\nWantedBy=multi-user.target\n'

/** Units that come with Debian itself, regardless of the lab's packages. */
const debianUnits = ['networking.service', 'ssh.service', 'systemd-sysctl.service', 'multi-user.target']

/**
 * Populates a host's folder. `shared` is the sub-folder of the lab folder that all hosts share. `routed` lists extra
 * addresses that the provider routes to the host, which respond once the host has configured them.
 */
export function installSimulatedDebian(
  folder: string,
  bundle: HostConfigBundle,
  rendering: LabRendering,
  shared: string,
  routed: readonly string[] = [],
): void {
  const sim = join(folder, simStateFolder)
  for (const name of folders) mkdirSync(join(folder, name), { recursive: true })
  for (const name of stateSubfolders) mkdirSync(join(sim, name), { recursive: true })
  for (const { needs } of bundle.parts) {
    for (const name of needs.directories) mkdirSync(join(folder, name), { recursive: true })
    for (const path of [
      ...Object.values({ ...needs.packages, ...needs.installed }),
      ...Object.keys(needs.byHand ?? {}),
    ])
      writeProgramStub(join(folder, path))
  }
  for (const unit of requiredUnits(bundle))
    writeUnitStub(
      folder,
      unit,
      ['enabled', 'running'].includes(listLabUnits(bundle).get(unit) ?? '') ? installSection : '',
    )
  writeSimulatedPackageDatabase(sim, bundle)
  writeFileSync(join(sim, 'host'), `${bundle.host}\n`)
  writeFileSync(join(sim, 'lab'), `${dirname(shared)}\n`)
  writeFileSync(join(sim, 'kind'), `${bundle.kind}\n`)
  writeFileSync(join(sim, 'via'), bundle.way.via.map((node) => `${node}\n`).join(''))
  const { addresses, gateways, ports } = deriveProviderNetwork(bundle, rendering)
  writeFileSync(join(sim, 'public'), addresses.map(({ device, address }) => `${device} ${address}\n`).join(''))
  const extraAddresses = routed.filter((address) => !bundle.way.addresses.includes(address))
  writeFileSync(join(sim, 'routed'), extraAddresses.map((address) => `${address}\n`).join(''))
  if (extraAddresses.length > 0)
    writeFileSync(join(sim, 'dead'), extraAddresses.map((address) => `${address}\n`).join(''))
  // Bridges that the lab does not manage.
  const bridges = (rendering.guestBridges ?? []).filter(
    ({ node, isCreatedOnDemand }) => node === bundle.host && isCreatedOnDemand === undefined,
  )
  if (bridges.length > 0) writeFileSync(join(sim, 'bridges'), bridges.map(({ name }) => `${name}\n`).join(''))
  writeFileSync(join(sim, 'cables'), ports.map((port) => `${port}\n`).join(''))
  writeFileSync(join(sim, 'gateways'), gateways.map((address) => `${address}\n`).join(''))
}

function writeProgramStub(path: string): void {
  mkdirSync(dirname(path), { recursive: true })
  if (existsSync(path)) return
  writeFileSync(path, '#!/bin/sh\n# Stands for the program: the simulated one is found by PATH.\n')
  chmodSync(path, 0o755)
}

/**
 * Returns Debian's own units plus the units that the bundle acts on. Units whose file is in the bundle are left out.
 */
function requiredUnits(bundle: HostConfigBundle): readonly string[] {
  const effects = bundle.parts.flatMap((part) => [part.onRemove, ...part.files.map((file) => file.onChange)])
  const actionUnits = effects
    .flatMap(({ acts }) => acts)
    .flatMap((action: HostAction) => ('unit' in action ? [action.unit] : []))
  const provided = new Set(bundle.parts.flatMap((part) => part.files.map((file) => file.path.split('/').at(-1))))
  return unique([...debianUnits, ...actionUnits])
    .filter((unit) => !provided.has(unit))
    .toSorted()
}

/** For an instance such as tinc@cluster.service, writes the template tinc@.service. */
function writeUnitStub(folder: string, unit: string, install: string): void {
  const file = unit.includes('@') ? unit.replace(/@[^.]*/, '@') : unit
  writeFileSync(join(folder, 'lib/systemd/system', file), `[Unit]\nDescription=${file}\n${install}`)
}
