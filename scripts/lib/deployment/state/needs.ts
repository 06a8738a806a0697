/** What a host lacks of all that its services need, and how it gets there: by the deployment itself, or by a person. Pure. */
import type { Bundle, Rendering } from '../../bundle/rendering.ts'
import type { Facts } from './facts.ts'

/** What the host said. `missing`: paths that are not there. */
type Lacking = Pick<Facts, 'host' | 'missing'>

/** Names of the packages that a deployment installs there, sorted; none where the lab leaves that to a person. */
export function lackedPackages(
  { host, missing }: Lacking,
  { packages, hosts }: Pick<Rendering, 'packages' | 'hosts'>,
): readonly string[] {
  if (packages !== 'install') return []
  const names = packagesIn(hosts[host]).flatMap(([name, path]) => (missing.includes(path) ? [name] : []))
  return [...new Set(names)].toSorted()
}

/** Every need that is not met, with the command for a person. */
export function unmetNeeds(
  { host, missing }: Lacking,
  bundle: Bundle | undefined,
): readonly { readonly host: string; readonly what: string; readonly next: string }[] {
  const byHand = bundle?.parts.flatMap(({ needs }) => Object.entries(needs.byHand ?? {})) ?? []
  return missing.map((path) => {
    const way = byHand.find(([file]) => file === path)?.[1]
    if (way !== undefined) return { host, what: `${host} has no ${path}`, next: way }
    const name = packagesIn(bundle).find(([, file]) => file === path)?.[0]
    if (name === undefined) return { host, what: `${host} has no ${path}`, next: `on ${host}: mkdir -p ${path}` }
    return { host, what: `${host} has no ${path} (package ${name})`, next: `on ${host}: apt-get install ${name}` }
  })
}

/** Name and the path that it installs. */
function packagesIn(bundle: Bundle | undefined): readonly (readonly [string, string])[] {
  return bundle?.parts.flatMap(({ needs }) => Object.entries(needs.packages)) ?? []
}
