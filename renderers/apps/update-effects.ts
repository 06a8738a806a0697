/** Says in a review which images change, and which data the host saves first. */
import { isDeepStrictEqual } from 'node:util'
import { defineEffect, type LabEffect } from '../renderer.ts'
import { unique } from '../shared/collections.ts'
import {
  holdsData,
  isSelected,
  listUpdatedStores,
  selectSavedStores,
  type DataStore,
} from '../shared/model/application-data.ts'
import { formatImageChange, listImageChanges } from '../shared/model/application-updates.ts'
import type { Application } from '../shared/model/application.ts'
import { updateEffectKind } from '../shared/model/lab-effect.ts'
import { formatTruncatedList, joinWithAnd } from '../shared/words.ts'
import { resolveComposeProject } from './compose/project.ts'
import { listEntries, toPlainValue } from './compose/values.ts'
import { describeObstacle, nameStores } from './data-words.ts'
import type { AppDefinition } from './definitions.ts'
import { findImageRisk, type ImageRisk } from './image-risk.ts'
import { coversFile } from './settings.ts'

const updated = defineEffect(updateEffectKind, 'info', 'Updates', 'application')

/** The most serious first. `action` is for a headline that has no room for the versions. */
const risks: Readonly<Record<ImageRisk, { readonly action: string; readonly remark: string }>> = {
  downgrade: { action: 'Downgrades', remark: 'downgrade' },
  major: { action: 'Makes a major update to', remark: 'new major version' },
  breaking: { action: 'May make a major update to', remark: 'may be incompatible before 1.0' },
  replaced: { action: 'Replaces an image of', remark: 'another image' },
  unknown: { action: 'May make a major update to', remark: 'may be a new major version or a downgrade' },
}

const maxChanges = 12

/** `neighbors` are the other applications on its hosts. */
export function describeUpdate(
  old: AppDefinition,
  next: AppDefinition,
  neighbors: readonly Application[],
): LabEffect[] {
  const changes = listImageChanges(toApplication(old), toApplication(next)).map((change) => {
    const risk = findImageRisk(change)
    return { risk, text: `${formatImageChange(change)}${risk === null ? '' : ` (${risks[risk].remark})`}` }
  })
  if (changes.length === 0) return []

  const texts = changes.toSorted((a, b) => Number(a.risk === null) - Number(b.risk === null)).map(({ text }) => text)
  const detail = `Updates ${next.name}: ${formatTruncatedList(unique(texts), maxChanges)}.`
  const effect = { ...updated(next.name, detail), note: describeSavedData(old, next, neighbors) }
  const [, worst] = Object.entries(risks).find(([name]) => changes.some(({ risk }) => risk === name)) ?? []
  return [worst === undefined ? effect : { ...effect, severity: 'notice', action: worst.action }]
}

function toApplication(app: AppDefinition): Application {
  return resolveComposeProject(app).application
}

function describeSavedData(old: AppDefinition, next: AppDefinition, neighbors: readonly Application[]): string {
  const { name, save } = toApplication(next)
  const stores = listUpdatedStores(toApplication(old), toApplication(next), neighbors)
  const saved = selectSavedStores(stores, save)
  const unseen = (save ?? []).filter(
    (each) => each.startsWith('mount:') && !stores.some((store) => isSelected(store, each)),
  )
  const shown = stores.filter((store) => holdsData(store) && !isLabFile(next, store))

  const names = [
    ...nameStores(shown.filter((store) => saved.includes(store))),
    ...unseen.map((selector) => `the volume at ${selector.slice('mount:'.length)}`),
  ]
  const nothing =
    save === undefined ? `Saves only the volumes that the images of ${name} declare.` : `Saves no data of ${name}.`
  const first = names.length === 0 ? nothing : `Saves the data of ${name} first: ${joinWithAnd(names)}.`

  const unsaved = shown.filter((store) => !saved.includes(store))
  const groups = [...Map.groupBy(unsaved, describeObstacle)].map(
    ([reason, group]) => `${joinWithAnd(nameStores(group))} (${reason})`,
  )
  return groups.length === 0 ? first : `${first} Does not save ${groups.join('; ')}.`
}

/** A rollback restores such a file in any case. */
function isLabFile({ path: folder, files, entry }: AppDefinition, { path }: DataStore): boolean {
  const file = path?.startsWith(`${folder}/`) === true ? path.slice(folder.length + 1) : ''
  return Object.hasOwn(files, file) && !(entry.initial ?? []).some((each) => coversFile(each, file))
}

/** Comments in the Compose files do not count, nor do the variables that hold the versions. */
export function changesOnlyImages(old: AppDefinition, next: AppDefinition): boolean {
  const images = [old, next].flatMap((app) => toApplication(app).services.map(({ image }) => image))
  const setsImage = (line: string) => {
    const value = /^[^=]*=\s*["']?([^\s"']+)/.exec(line)?.[1]
    return value !== undefined && images.some((image) => image.includes(value))
  }

  const describeRest = (app: AppDefinition) => {
    const { application, services, copied, readFiles } = resolveComposeProject(app)
    const definitions = services.map(({ definition }) =>
      listEntries(definition).flatMap(([key, value]) => (key === 'image' ? [] : [key, toPlainValue(value)])),
    )
    const files = Object.entries(app.files).map(([file, content]) => {
      if (!readFiles.has(file) || typeof content !== 'string') return [file, content]
      return /\.ya?ml$/.test(file) ? [] : [file, content.split('\n').filter((line) => !setsImage(line))]
    })
    const withoutImages = application.services.map((service) => ({ ...service, image: '' }))
    return [{ ...app.entry, hosts: [] }, { ...application, services: withoutImages }, definitions, copied, files]
  }
  return isDeepStrictEqual(describeRest(old), describeRest(next))
}
