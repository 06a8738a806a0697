/** The entries of `save` that would copy nothing. */
import { posix } from 'node:path'
import { unique } from '../../shared/collections.ts'
import { findClosestName, formatDidYouMean } from '../../shared/did-you-mean.ts'
import { showValue } from '../../shared/display-value.ts'
import { isAtOrBelow, isSelected, listDataStores, type DataStore } from '../../shared/model/application-data.ts'
import type { Reporter } from '../../shared/model/findings.ts'
import { formatTruncatedList } from '../../shared/words.ts'
import { resolveComposeProject } from '../compose/project.ts'
import { toSaveSelector } from '../compose/save.ts'
import { describeObstacle, nameStore } from '../data-words.ts'
import type { AppDefinition } from '../definitions.ts'

/** `neighbors` are the other applications on its hosts. */
export function checkSaveList(report: Reporter, app: AppDefinition, neighbors: readonly AppDefinition[]): void {
  const { application, volumeNames } = resolveComposeProject(app)
  const others = neighbors.map((each) => resolveComposeProject(each).application)
  const stores = listDataStores(application, others)
  for (const [index, entry] of (app.entry.save ?? []).entries()) {
    const selector = toSaveSelector(entry, app.path, volumeNames)
    const isAboveProject = selector.startsWith('path:') && isAtOrBelow(`path:${posix.dirname(app.path)}`, selector)
    const selected = isAboveProject ? [] : stores.filter((store) => isSelected(store, selector))
    if (selected.length === 0) checkUnmatchedEntry(report.at(index), app, entry, stores)
    else if (selected.every(({ obstacle }) => obstacle !== undefined)) {
      const store = selected.find(({ obstacle }) => obstacle !== 'read-only') ?? selected[0]!
      const message = `${nameStore(store)} is never copied, because it is ${describeObstacle(store)}`
      report.at(index).error('app-save-not-copied', message, 'remove this entry, and rely on backups for that data')
    }
  }
}

function checkUnmatchedEntry(report: Reporter, app: AppDefinition, entry: string, stores: readonly DataStore[]): void {
  const { application, volumeNames } = resolveComposeProject(app)
  const selector = toSaveSelector(entry, app.path, volumeNames)
  const own = stores.filter(({ obstacle }) => obstacle === undefined)
  const valid = unique(own.map((store) => toEntry(app, store)))
  const suggest = (meant: DataStore | undefined) => {
    const similar = meant === undefined ? findSimilarEntry(entry, valid) : toEntry(app, meant)
    if (similar !== undefined) return `did you mean ${showValue(similar)}?`
    return valid.length === 0 ? 'remove this entry' : `choose one of ${formatTruncatedList(valid, 12)}`
  }

  if (selector.startsWith('mount:')) {
    // The image may declare a volume at any path, even below another mount.
    const [, service = ''] = selector.split(':')
    const services = application.services.map(({ name }) => name)
    if (services.includes(service)) return
    const volume = own.find((store) => toEntry(app, store) === service)
    if (volume !== undefined) {
      const message = `${showValue(entry)} has a path, but a volume is saved by its name alone`
      return report.error('app-save-unknown', message, suggest(volume))
    }
    const help = formatDidYouMean(service, services, 'service')
    return report.error('app-save-unknown', `${app.name} starts no service ${showValue(service)}`, help)
  }

  const path = selector.startsWith('path:') ? selector.slice('path:'.length) : undefined
  const [parent] = own
    .filter((store) => isAtOrBelow(path, store.path))
    .toSorted((a, b) => b.path!.length - a.path!.length)
  if (parent !== undefined) {
    const whole = showValue(toEntry(app, parent))
    const message = `${showValue(entry)} is inside the mount ${whole}, which is only copied as a whole`
    return report.error('app-save-inside-mount', message, `write ${whole}, or mount the subfolder separately`)
  }

  // Docker's name of a volume, a path in a container, or a service.
  const meant = own.find(({ mounts }) =>
    mounts.some(({ source, target, service }) => [source, target, service].includes(entry)),
  )
  report.error('app-save-unknown', `no service of ${app.name} mounts ${showValue(entry)}`, suggest(meant))
}

function findSimilarEntry(entry: string, valid: readonly string[]): string | undefined {
  const shorten = (text: string) => text.replace(/^\.\/|\/$/g, '')
  const similar = findClosestName(shorten(entry), valid.map(shorten))
  return valid.find((each) => shorten(each) === similar)
}

/** The entry that names one of the application's own stores. */
function toEntry(app: AppDefinition, { mounts: [mount] }: DataStore): string {
  const { kind, source, service, target } = mount!
  if (kind === 'bind') return `.${source.slice(app.path.length)}`
  const [key] =
    resolveComposeProject(app)
      .volumeNames.entries()
      .find(([, name]) => name === source) ?? []
  return key ?? `${service}:${target}`
}
