/** Lists the packages that hosts newly need after a change, for plans that do not query the hosts. Pure. */
import type { PerHost } from '../../../renderers/renderer.ts'
import { unique } from '../../../renderers/shared/collections.ts'
import { listDockerPackages } from '../bundle/docker-packages.ts'
import type { HostConfigBundle, LabRendering } from '../bundle/rendering.ts'
import type { AptPackagesToInstall, RolloutPlan } from './rollout.ts'

/** Adds the packages that the deployment installs before the first step if they are missing. */
export function addNeededAptPackagesToPlan<P extends RolloutPlan>(
  plan: P,
  before: PerHost<HostConfigBundle>,
  after: LabRendering,
): P {
  // The lab may leave package installation to the administrator.
  if (plan.kind === 'refused' || after.packages !== 'install') return plan
  const packages: AptPackagesToInstall[] = []
  for (const bundle of Object.values(after.hosts)) {
    const known = new Set(packageNames(before[bundle.host]))
    const names = unique(packageNames(bundle)).filter((name) => !known.has(name))
    if (names.length > 0) packages.push({ host: bundle.host, packages: names.toSorted() })
  }
  return packages.length === 0 ? plan : { ...plan, rollout: { ...plan.rollout, packages } }
}

function packageNames(bundle: HostConfigBundle | undefined): readonly string[] {
  const parts = bundle?.parts ?? []
  const docker = parts.some(({ application }) => application !== undefined) ? listDockerPackages(bundle?.os) : []
  return [...parts.flatMap(({ needs }) => Object.keys(needs.packages)), ...docker]
}
