/** Derives the units that a host runs from the actions of its parts, which every release has recorded. Pure. */
import type { HostAction } from '../../../../../renderers/renderer.ts'
import { listSystemctlCalls } from '../../../../../renderers/shared/boot/systemctl-calls.ts'
import type { HostConfigBundle, ServicePartManifest } from '../../../bundle/rendering.ts'

/**
 * What the lab says about a unit, weakest first:
 * - `started`: it is started or reloaded, which leaves open whether it should start at boot
 * - `needed`: the same, but a probe requires it to be active, or it comes with the part's packages
 * - `enabled`: it is enabled but never started, and so may be a hook for another unit
 * - `running`: it is enabled and started
 * - `disabled`: it is disabled or masked
 */
const intents = ['started', 'needed', 'enabled', 'running', 'disabled'] as const
export type UnitIntent = (typeof intents)[number]

export type LabUnits = ReadonlyMap<string, UnitIntent>

interface UnitCommand {
  readonly unit: string
  readonly command: string
}

const startCommands = new Set(['start', 'restart', 'reload', 'reload-or-restart'])
const shellCondition = /\|\||(?:^|[\s;&(])(?:if|case|test|grep|is-\w+|\[+)\s/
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
  const started = new Set<string>()
  const isEnabled = new Map<string, boolean>()
  const effects = new Set(part.files.map(({ onChange }) => onChange))
  for (const { unit, command } of [...effects].flatMap(({ acts }) => acts.flatMap(parseUnitCommands))) {
    if (['enable', 'disable', 'mask'].includes(command)) isEnabled.set(unit, command === 'enable')
    else if (command === 'stop') started.delete(unit)
    else if (startCommands.has(command)) started.add(unit)
  }
  const findIntent = (unit: string): UnitIntent => {
    if (!isEnabled.has(unit)) return isDaemonOfPart(part, unit) ? 'needed' : 'started'
    if (isEnabled.get(unit) === false) return 'disabled'
    return started.has(unit) ? 'running' : 'enabled'
  }
  return new Map([...started, ...isEnabled.keys()].map((unit) => [unit, findIntent(unit)]))
}

function isDaemonOfPart({ probe, needs, files }: ServicePartManifest, unit: string): boolean {
  const probed = listSystemctlCalls(probe.filter(({ exit }) => exit.every((code) => code === 0)))
  if (probed.some((call) => call.verb === 'is-active' && call.unit === unit)) return true
  return Object.keys(needs.packages).length > 0 && !files.some(({ path }) => isFileOfUnit(path, unit))
}

/** Whether this is the unit's own file, or its template. */
export function isFileOfUnit(path: string, unit: string): boolean {
  return path.endsWith(`/${unit}`) || path.endsWith(`/${unit.replace(/@.*\./, '@.')}`)
}

/**
 * Also understands ifreload, whose work networking.service does at boot. A script with a condition is left out, because
 * its calls may not be meant for this host.
 */
export function parseUnitCommands(action: HostAction): readonly UnitCommand[] {
  if ('run' in action && /(?:^|\/)ifreload$/.test(action.run[0] ?? ''))
    return [{ unit: 'networking.service', command: 'reload' }]
  if ('run' in action && action.run.some((word) => shellCondition.test(word))) return []
  return listSystemctlCalls([action]).map(({ unit, verb }) => ({ unit, command: verb }))
}
