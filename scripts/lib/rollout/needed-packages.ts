/** Lists the packages that hosts newly need after a change, for plans that do not query the hosts. Pure. */
import type { PerHost } from '../../../renderers/renderer.ts'
import { compareCodeUnits } from '../bundle/canonical.ts'
import type { Bundle, Rendering } from '../bundle/rendering.ts'
import type { NeededPackages, RolloutPlan } from './rollout.ts'

/** Adds the packages that the deployment installs before the first step if they are missing. */
export function addNeededPackages<P extends RolloutPlan>(plan: P, before: PerHost<Bundle>, after: Rendering): P {
  const packages = neededPackages(before, after)
  if (plan.kind === 'refused' || packages.length === 0) return plan
  return { ...plan, rollout: { ...plan.rollout, packages } }
}

/** Empty if the lab leaves package installation to the administrator. */
function neededPackages(before: PerHost<Bundle>, { packages, hosts }: Rendering): readonly NeededPackages[] {
  if (packages !== 'install') return []
  const all = Object.values(hosts).map((bundle) => {
    const known = new Set(packageNames(before[bundle.host]))
    const names = [...new Set(packageNames(bundle))].filter((name) => !known.has(name))
    return { host: bundle.host, packages: names.toSorted(compareCodeUnits) }
  })
  return all.filter((entry) => entry.packages.length > 0)
}

function packageNames(bundle: Bundle | undefined): readonly string[] {
  return bundle?.parts.flatMap(({ needs }) => Object.keys(needs.packages)) ?? []
}
