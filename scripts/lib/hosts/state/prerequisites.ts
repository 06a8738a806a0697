/**
 * Determines which prerequisites of its services a host lacks, and whether the deployment or an administrator must
 * provide them. Pure.
 */
import type { HostConfigBundle, LabRendering } from '../../bundle/rendering.ts'
import { unique } from '../../../../renderers/shared/collections.ts'
import type { HostFacts } from './facts.ts'

/** `missing` lists the required paths that do not exist on the host. */
type MissingPaths = Pick<HostFacts, 'host' | 'missing'>

/** Returns sorted package names. Empty if the lab leaves installation to the administrator. */
export function packagesToInstall(
  { host, missing }: MissingPaths,
  { packages, hosts }: Pick<LabRendering, 'packages' | 'hosts'>,
): readonly string[] {
  if (packages !== 'install') return []
  const names = requiredPackages(hosts[host]).flatMap(([name, path]) => (missing.includes(path) ? [name] : []))
  return unique(names).toSorted()
}

/** Returns each unmet prerequisite with the command that fixes it. */
export function findUnmetHostPrerequisites(
  { host, missing }: MissingPaths,
  bundle: HostConfigBundle | undefined,
): readonly { readonly host: string; readonly what: string; readonly next: string }[] {
  const byHand = bundle?.parts.flatMap(({ needs }) => Object.entries(needs.byHand ?? {})) ?? []
  return missing.map((path) => {
    const instruction = byHand.find(([file]) => file === path)?.[1]
    if (instruction !== undefined) return { host, what: `${host} has no ${path}`, next: instruction }
    const name = requiredPackages(bundle).find(([, file]) => file === path)?.[0]
    if (name === undefined) return { host, what: `${host} has no ${path}`, next: `on ${host}: mkdir -p ${path}` }
    return { host, what: `${host} has no ${path} (package ${name})`, next: `on ${host}: apt-get install ${name}` }
  })
}

/** Each package's name, and a path that it installs. */
function requiredPackages(bundle: HostConfigBundle | undefined): readonly (readonly [string, string])[] {
  return bundle?.parts.flatMap(({ needs }) => Object.entries(needs.packages)) ?? []
}
