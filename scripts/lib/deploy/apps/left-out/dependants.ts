/** Finds what is left out together with an application, and takes both out of the target. */
import { getOwn } from '../../../../../renderers/shared/collections.ts'
import { applicationRuntimePartId, parseApplicationPartId } from '../../../../../renderers/shared/model/application.ts'
import { isCustomPart } from '../../../../../renderers/shared/model/part.ts'
import type { LabRendering } from '../../../bundle/rendering.ts'
import { replaceParts } from '../../../bundle/replace-parts.ts'
import {
  formatPartOnHost,
  isPartHeld,
  listHeldParts,
  type ApplicationProgress,
} from '../../../engine/held-applications.ts'
import { isSamePart, type PartLink, type Revisions } from '../../../rollout/ordering/applications/links.ts'
import type { PartOnHost } from '../../../rollout/ordering/folder-providers.ts'

/** Adds them to the run's progress. `canWait` is false for a part that needs no step, or whose step has started. */
export function holdDependants(
  progress: ApplicationProgress,
  links: readonly PartLink[],
  canWait: (part: PartOnHost) => boolean = () => true,
): void {
  for (const [cause, application] of progress.heldApplications) {
    const known = progress.heldDependants.values().filter((each) => each.cause === cause)
    const reached: PartOnHost[] = [application, ...known]
    for (const part of reached) {
      for (const { needed, dependant } of links) {
        if (!isSamePart(needed, part) || isPartHeld(progress, dependant) || !canWait(dependant)) continue
        progress.heldDependants.set(formatPartOnHost(dependant), { ...dependant, cause })
        reached.push(dependant)
      }
    }
  }
}

/** The hosts of a built-in service, such as the proxies of a pool, must agree, so its parts wait together. */
export function linkServiceParts({ before, after }: Revisions, hosts: readonly string[], links: readonly PartLink[]) {
  const parts = [before, after].flatMap((lab) =>
    hosts.flatMap(
      (host) => getOwn(lab.hosts, host)?.parts.map(({ id, service }) => ({ host, part: id, service })) ?? [],
    ),
  )
  const isBuiltIn = ({ part }: PartOnHost) =>
    part !== applicationRuntimePartId && parseApplicationPartId(part) === null && !isCustomPart(part)

  return links
    .filter(({ dependant }) => isBuiltIn(dependant))
    .flatMap(({ dependant: needed }) => {
      const { service } = parts.find((each) => isSamePart(each, needed))!
      const others = parts.filter((each) => each.service === service)
      return others.map(({ host, part }): PartLink => ({ kind: 'needs', needed, dependant: { host, part } }))
    })
}

export function omitHeldParts(progress: ApplicationProgress, { before, after }: Revisions): LabRendering {
  return { ...after, hosts: replaceParts(after.hosts, before.hosts, listHeldParts(progress)) }
}
