/** Rebuilds the deployed state from the hosts' manifests. */
import type { HostConfigBundle, LabRendering } from '../../bundle/rendering.ts'
import { refused, type FailureError } from '../../failure.ts'
import { inflect } from '../../../../renderers/shared/words.ts'
import { unique } from '../../../../renderers/shared/collections.ts'
import type { HostFacts } from './facts.ts'

/** Hosts that were never deployed are omitted. `contents` is empty, because manifests do not include file contents. */
export function rebuildDeployedState(lab: string, facts: Iterable<HostFacts>): LabRendering {
  const manifests = new Map<string, HostConfigBundle>()
  for (const { host, manifest } of facts) if (manifest !== null) manifests.set(host, manifest)
  refuseOtherLabName(lab, manifests)
  for (const [host, manifest] of manifests) validateManifest(lab, host, manifest)
  return { format: 1, lab, hosts: Object.fromEntries(manifests), contents: {}, secrets: {} }
}

/** The manifests cannot show whether the lab was renamed or a different lab is deploying to these hosts. */
function refuseOtherLabName(lab: string, manifests: ReadonlyMap<string, HostConfigBundle>): void {
  const [old, ...others] = unique([...manifests.values()].map((manifest) => manifest.lab))
  if (old === undefined || old === lab || others.length > 0) return
  throw otherLabError([...manifests.keys()], old, lab)
}

export function otherLabError(hosts: readonly string[], old: string, lab: string): FailureError {
  return refused('foreign-lab', 'lab.yaml: name', {
    what: `${hosts.join(', ')} ${inflect(hosts, 'belongs', 'belong')} to the lab "${old}", but this lab is called "${lab}"`,
    next: `if "${old}" is the old name of this lab, run quorate release ${hosts.join(' ')} --apply, then quorate deploy --apply, which adopts the hosts as they are; otherwise, correct the hosts' addresses`,
  })
}

function validateManifest(lab: string, host: string, manifest: HostConfigBundle): void {
  if (manifest.format === 1 && manifest.host === host && manifest.lab === lab) return
  throw refused('foreign-manifest', `${host}:/var/lib/quorate/manifest.json`, {
    what: `${host} has a manifest for host "${manifest.host}" in lab "${manifest.lab}" (format ${String(manifest.format)}), not for "${host}" in "${lab}"`,
    next: 'check that the address belongs to the right host, and whether another lab or a newer version of quorate deploys to it',
  })
}
