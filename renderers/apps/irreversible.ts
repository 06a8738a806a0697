/** What the rollback of an application's step cannot undo. */
import type { PartActivation } from '../renderer.ts'
import { holdsData, listUpdatedStores, selectSavedStores } from '../shared/model/application-data.ts'
import { isImageUpdate } from '../shared/model/application-updates.ts'
import { isApplicationCommand } from '../shared/model/application.ts'
import type { AppsSettings } from './settings.ts'

/** A step that only removes an application starts nothing that could change its data. */
export function listIrreversible({ acts, before, after }: PartActivation<AppsSettings>): readonly string[] {
  const commands = acts.flatMap((act) => (isApplicationCommand(act) && 'run' in act ? [act.run] : []))
  const [, , name] = commands.find(([, verb]) => verb === 'up') ?? []
  if (name === undefined) return []

  const all = [before, after].map((settings) => settings?.apps.map(({ application }) => application) ?? [])
  const [old, next] = all.map((applications) => applications.find((each) => each.name === name))
  if (old === undefined || next === undefined || !isImageUpdate(old, next) || next.save?.length === 0)
    return ['what the application writes to its data']

  const stores = listUpdatedStores(
    old,
    next,
    all.flat().filter((each) => each.name !== name),
  )
  const saved = selectSavedStores(stores, next.save)
  const isComplete = stores.filter(holdsData).every((store) => saved.includes(store))
  return isComplete ? [] : ['what the application writes to data that is not saved']
}
