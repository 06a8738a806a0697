/** Refuses to delete the file of a unit that another part still names, because the unit would not start after a reboot. */
import type { PerHost } from '../../../renderers/renderer.ts'
import { canStoppingCostAccess } from '../../../renderers/shared/boot/essential-units.ts'
import { unitOfFile } from '../../../renderers/shared/boot/systemctl-calls.ts'
import { getOwn } from '../../../renderers/shared/collections.ts'
import { isCustomPart } from '../../../renderers/shared/model/part.ts'
import type { FileChange } from '../bundle/compare.ts'
import { listNeededUnits, type PackagedUnits } from '../bundle/item-units.ts'
import type { LabRendering, PartManifest } from '../bundle/rendering.ts'
import { unsafeChangeRefusal } from './refusals.ts'
import type { PlanRefusal } from './rollout.ts'

/** `packaged` is undefined if the hosts were not asked. */
export function findNeededUnitFileRefusals(
  after: LabRendering,
  changes: readonly FileChange[],
  packaged: PerHost<PackagedUnits> | undefined,
): readonly PlanRefusal[] {
  return changes.flatMap((change) => {
    const { host, path, part, kind, stays } = change
    const unit = kind === 'removed' && stays !== true && isCustomPart(part) ? findDefinedUnit(path) : null
    if (unit === null) return []

    const parts = getOwn(after.hosts, host)?.parts ?? []
    const defined = parts.flatMap(({ files }) => files.map((file) => findDefinedUnit(file.path)))
    const losesFile = (name: string) => !defined.includes(name) && [name, toTemplate(name)].includes(unit)
    const users = parts.filter((each) => listNeededUnits(each, after.contents).some(losesFile))
    const [user] = users
    if (user === undefined || defined.includes(unit)) return []
    if (mayBePackaged(unit, users, packaged && getOwn(packaged, host))) return []

    const names = users.map(({ id }) => id).join(', ')
    const why = `${path} would be deleted from ${host}, but ${unit} is still named by ${names}, and could not start after a reboot`
    const waysOut = [
      `list ${path} under "files" in an item that stays on ${host}`,
      `remove ${unit} from ${names} as well`,
    ]
    if (packaged === undefined) waysOut.push(`if a package has ${unit}, list that under "packages" in ${user.id}`)
    return { ...unsafeChangeRefusal(change, why, ''), waysOut }
  })
}

/** Null for a drop-in. */
function findDefinedUnit(path: string): string | null {
  return path.includes('.d/') ? null : unitOfFile(path)
}

function toTemplate(unit: string): string {
  return unit.replace(/@.+(?=\.\w+$)/, '@')
}

function mayBePackaged(unit: string, users: readonly PartManifest[], found: PackagedUnits | undefined): boolean {
  const packagePaths = users.flatMap(({ needs }) => Object.values({ ...needs.packages, ...needs.installed }))
  if (found !== undefined)
    return found.units.includes(unit) || packagePaths.some((path) => found.missing.includes(path))
  return packagePaths.length > 0 || canStoppingCostAccess(unit) || unit.startsWith('systemd-')
}
