/** Derives the units that a host runs from the actions of its parts, which every release has recorded. Pure. */
import type { HostAction } from '../../../../../renderers/renderer.ts'
import type { HostConfigBundle, ServicePartManifest } from '../../../bundle/rendering.ts'

/**
 * What the lab says about a unit, weakest first:
 * - `started`: a `custom` item starts or reloads it, which leaves open whether it should start at boot
 * - `needed`: it is the daemon of a service, or of the packages of a `custom` item
 * - `disabled`, `enabled`: an action says so
 */
const intents = ['started', 'needed', 'disabled', 'enabled'] as const
type UnitIntent = (typeof intents)[number]

export type LabUnits = ReadonlyMap<string, UnitIntent>

interface UnitCommand {
  readonly unit: string
  readonly command: string
}

const startCommands = new Set(['start', 'restart', 'reload', 'reload-or-restart'])
const unitSuffix = /\.(?:service|socket|timer|path|target|mount|automount|swap|slice|device|scope)$/
const unitsByBundle = new WeakMap<HostConfigBundle, LabUnits>()

export function listLabUnits(bundle: HostConfigBundle | null | undefined): LabUnits {
  if (bundle === null || bundle === undefined) return new Map()
  const units = unitsByBundle.get(bundle) ?? collectUnits(bundle)
  unitsByBundle.set(bundle, units)
  return units
}

function collectUnits({ parts }: HostConfigBundle): LabUnits {
  const weakestFirst = parts
    .flatMap((part) => [...listPartUnits(part)])
    .toSorted(([, a], [, b]) => intents.indexOf(a) - intents.indexOf(b))
  return new Map(weakestFirst)
}

function listPartUnits(part: ServicePartManifest): LabUnits {
  const units = new Map<string, UnitIntent>()
  const effects = new Set(part.files.map(({ onChange }) => onChange))
  for (const { unit, command } of [...effects].flatMap(({ acts }) => acts.flatMap(parseUnitCommands))) {
    const isExplicit = units.get(unit) === 'enabled' || units.get(unit) === 'disabled'
    if (command === 'enable' || command === 'reenable') units.set(unit, 'enabled')
    else if (command === 'disable' || command === 'mask') units.set(unit, 'disabled')
    else if (command === 'stop' && !isExplicit) units.delete(unit)
    else if (startCommands.has(command) && !units.has(unit))
      units.set(unit, isDaemonOfPart(part, unit) ? 'needed' : 'started')
  }
  return units
}

function isDaemonOfPart({ service, needs, files }: ServicePartManifest, unit: string): boolean {
  if (service !== 'custom') return true
  return Object.keys(needs.packages).length > 0 && !files.some(({ path }) => isFileOfUnit(path, unit))
}

/** Whether this is the unit's own file, or its template. */
export function isFileOfUnit(path: string, unit: string): boolean {
  return path.endsWith(`/${unit}`) || path.endsWith(`/${unit.replace(/@.*\./, '@.')}`)
}

/** Also understands a plain call of systemctl, and ifreload, whose work networking.service does at boot. */
export function parseUnitCommands(act: HostAction): readonly UnitCommand[] {
  const [path = '', ...args] = 'unit' in act ? ['systemctl', act.do, act.unit] : act.run
  const program = path.slice(path.lastIndexOf('/') + 1)
  if (program === 'ifreload') return [{ unit: 'networking.service', command: 'reload' }]
  if (program !== 'systemctl') return []
  const words = args.filter((word) => !['--now', '--quiet', '-q', '--no-block'].includes(word))
  // Other options, such as --user and --runtime, change the meaning.
  if (words.some((word) => word.startsWith('-'))) return []
  const [command = '', ...names] = words
  return names
    .filter((name) => /^[\w:.@\\-]+$/.test(name))
    .map((name) => ({ unit: unitSuffix.test(name) ? name : `${name}.service`, command }))
}
