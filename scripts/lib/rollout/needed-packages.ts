/** Lists the packages that hosts newly need after a change, for plans that do not query the hosts. Pure. */
import type { PerHost } from '../../../renderers/renderer.ts'
import { compareStringsByCodeUnit, unique } from '../../../renderers/shared/collections.ts'
import type { HostConfigBundle, LabRendering } from '../bundle/rendering.ts'
import type { AptPackagesToInstall, RolloutPlan } from './rollout.ts'

/** Adds the packages that the deployment installs before the first step if they are missing. */
export function addNeededAptPackagesToPlan<P extends RolloutPlan>(
  plan: P,
  before: PerHost<HostConfigBundle>,
  after: LabRendering,
): P {
  const packages = neededPackages(before, after)
  if (plan.kind === 'refused' || packages.length === 0) return plan
  return { ...plan, rollout: { ...plan.rollout, packages } }
}

/** Empty if the lab leaves package installation to the administrator. */
function neededPackages(
  before: PerHost<HostConfigBundle>,
  { packages, hosts }: LabRendering,
): readonly AptPackagesToInstall[] {
  if (packages !== 'install') return []
  const all = Object.values(hosts).map((bundle) => {
    const known = new Set(packageNames(before[bundle.host]))
    const names = unique(packageNames(bundle)).filter((name) => !known.has(name))
    return { host: bundle.host, packages: names.toSorted(compareStringsByCodeUnit) }
  })
  return all.filter((entry) => entry.packages.length > 0)
}

function packageNames(bundle: HostConfigBundle | undefined): readonly string[] {
  return bundle?.parts.flatMap(({ needs }) => Object.keys(needs.packages)) ?? []
}
