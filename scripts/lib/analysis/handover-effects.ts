/** Says when a Compose project passes between a custom item and an application. Neither renderer knows of the other. */
import { defineEffect, type LabEffect } from '../../../renderers/renderer.ts'
import { getOwn, unique } from '../../../renderers/shared/collections.ts'
import { findHeir, listApplications, listSuccessors } from '../bundle/item-projects.ts'
import type { LabRendering } from '../bundle/rendering.ts'

const takenOver = defineEffect('application-taken-over', 'info', 'Takes over', 'application')
const handedOver = defineEffect('application-handed-over', 'info', 'Hands over', 'application')

export interface Renderings {
  readonly before: LabRendering
  readonly after: LabRendering
}

interface Handover {
  readonly host: string
  /** The part's ID. */
  readonly item: string
  readonly application: string
  readonly to: 'application' | 'item'
}

export function listHandovers({ before, after }: Renderings): readonly Handover[] {
  const handovers: Handover[] = []
  for (const [host, next] of Object.entries(after.hosts)) {
    const old = getOwn(before.hosts, host)
    if (old === undefined || [old, next].every((bundle) => listApplications(bundle).length === 0)) continue

    for (const { id, application } of old.parts) {
      for (const { name } of listSuccessors({ old, next }, id))
        handovers.push({ host, item: id, application: name, to: 'application' })
      const heir = findHeir({ old, next }, id)
      if (heir !== undefined) handovers.push({ host, item: heir.id, application: application!.name, to: 'item' })
    }
  }
  return handovers
}

/** Replaces the removal of an application whose containers keep running. */
export function addHandoverEffects(
  effects: readonly LabEffect[],
  renderings: Renderings,
  formatHosts: (hosts: readonly string[]) => string,
): readonly LabEffect[] {
  const groups = Map.groupBy(listHandovers(renderings), ({ item, application }) => `${item} ${application}`)
  const added = [...groups.values()].map((group): LabEffect => {
    const { item: id, application, to } = group[0]!
    const item = `the item ${id.slice('custom.'.length)}`
    const project = `the Compose project of ${to === 'item' ? application : item}`
    const what = `takes over ${project} on ${formatHosts(unique(group.map(({ host }) => host)))}, with its volumes.`
    if (to === 'item') return handedOver(application, `T${item.slice(1)} ${what} The project is not stopped.`)
    return {
      ...takenOver(application, `${application} ${what} The item's onRemove does not stop it.`),
      secondary: true,
    }
  })

  const isReplaced = ({ kind, subject }: LabEffect) =>
    kind === 'application-removed' &&
    added.some((each) => each.kind === 'application-handed-over' && each.subject === subject)
  return [...effects.filter((effect) => !isReplaced(effect)), ...added]
}
