/** Which systemd units a part uses, and whether a custom item's unit may be stopped once nothing uses it. Pure. */
import { canStoppingCostAccess } from '../../../renderers/shared/boot/essential-units.ts'
import { listSystemctlCalls, unitOfFile } from '../../../renderers/shared/boot/systemctl-calls.ts'
import { unique } from '../../../renderers/shared/collections.ts'
import { layers } from '../../../renderers/shared/model/part.ts'
import type { LabRendering, PartManifest } from './rendering.ts'

/**
 * What a host has recorded about an item's unit (host-script/unit-origins.sh):
 * - `disabled`, `enabled`: its state before the item
 * - `stopped`: quorate has turned it off again
 */
export type UnitOrigin = 'disabled' | 'enabled' | 'stopped'

export type UnitOrigins = Readonly<Record<string, UnitOrigin>>

/** The units that a host has besides the lab's files. */
export interface PackagedUnits {
  /** Those for which a managed file overrides another definition. */
  readonly units: readonly string[]
  /** The paths of packages that are yet to be installed. */
  readonly missing: readonly string[]
}

type Contents = LabRendering['contents']

function listActions({ files }: PartManifest) {
  return unique(files.map(({ onChange }) => onChange)).flatMap(({ acts }) => acts)
}

/** The units that the part enables, starts, reloads or probes. */
export function listNamedUnits(part: PartManifest): readonly string[] {
  const probes = part.probe.filter(({ exit }) => exit.includes(0))
  const calls = listSystemctlCalls([...listActions(part), ...probes])
  return unique(calls.filter(({ verb }) => /^(?:enable|is-active)$|start|reload/.test(verb)).map(({ unit }) => unit))
}

/** Includes the units that the part starts and whose package it may have installed, because its first step enables those. */
export function mayEnableUnit(part: PartManifest, unit: string): boolean {
  const verbs = listSystemctlCalls(listActions(part)).flatMap((call) => (call.unit === unit ? call.verb : []))
  if (verbs.includes('disable') && !verbs.includes('enable')) return false
  return verbs.includes('enable') || (verbs.length > 0 && Object.keys(part.needs.packages).length > 0)
}

/** Whether the part names the unit in an action, a probe, or a dependency of its own units. */
export function namesUnit(part: PartManifest, unit: string, contents: Contents = {}): boolean {
  const dependencies = listDependencies(
    part,
    contents,
    /^\s*(?:Requires|Requisite|Wants|BindsTo|Upholds|After)\s*=(.*)/gm,
  )
  if ([...listNamedUnits(part), ...dependencies].includes(unit)) return true
  return listSystemctlCalls(listActions(part)).some((call) => call.unit === unit)
}

/** The units without which the part fails. systemd ignores a missing one in After= or Wants=. */
export function listNeededUnits(part: PartManifest, contents: Contents): readonly string[] {
  return [...listNamedUnits(part), ...listDependencies(part, contents, /^\s*(?:Requires|Requisite|BindsTo)\s*=(.*)/gm)]
}

function listDependencies(part: PartManifest, contents: Contents, setting: RegExp): readonly string[] {
  return part.files.flatMap(({ path, content }) => {
    const own = unitOfFile(path)
    const text = own === null ? [] : (contents[content] ?? []).filter((piece) => typeof piece === 'string')
    const lines = [...text.join('\n').matchAll(setting)]
    return lines.flatMap(([, units = '']) => units.split(/\s+/)).filter((unit) => unit !== own)
  })
}

/** Whether the part has a file of the unit, or has the package, the settings or the commands of its daemon. */
export function usesDaemonOfUnit(part: PartManifest, unit: string): boolean {
  if (part.files.some(({ path }) => unitOfFile(path) === unit)) return true
  const daemon = toDaemonName(unit.replace(/\.\w+$/, ''))
  const commands = [...listActions(part), ...part.check, ...part.probe].flatMap((each) =>
    'run' in each ? [each.run] : [],
  )
  return (
    Object.keys(part.needs.packages).map(toDaemonName).includes(daemon) ||
    part.files.some(({ path }) => path.startsWith(`/etc/${daemon}/`)) ||
    commands.flatMap(listPrograms).includes(daemon)
  )
}

/** For example "redis" for redis-server, and "docker" for docker.io. */
function toDaemonName(name: string): string {
  return name.replace(/[.-](?:server|io|ce)$/, '')
}

function listPrograms([program = '', ...words]: readonly string[]): readonly string[] {
  const commands = /(?:^|\/)(?:ba|da)?sh$/.test(program) ? words.flatMap((word) => word.split(/[;&|\n(]/)) : [program]
  return commands.map((command) => command.trim().replace(/\s.*/, '').replace(/.*\//, ''))
}

const networkLayers: readonly number[] = [layers.infrastructure, layers.vpn, layers.interfaces]
const networkFilePattern =
  /^\/etc\/(?:(?:network|netplan|NetworkManager|wireguard|wpa_supplicant|systemd\/network|iptables)\/|nftables|(?:nsswitch|resolv)\.conf$)/

/** A unit with an unknown name counts too, if its item routes, carries a network, or has files that do. */
export function mayProvideAccess({ layer, files }: PartManifest, unit: string): boolean {
  const carriesNetwork = files.some(({ onChange }) => onChange.interrupts.some((id) => !id.startsWith('custom.')))
  return (
    canStoppingCostAccess(unit) ||
    networkLayers.includes(layer) ||
    carriesNetwork ||
    files.some(({ path }) => networkFilePattern.test(path))
  )
}
