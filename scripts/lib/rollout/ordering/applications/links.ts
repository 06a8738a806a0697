/**
 * Finds the changes that do not work without that of an application, and those that an application's change needs. These
 * are fewer than the edges of the order, most of which are only a precaution. Pure.
 */
import { getOwn, unique } from '../../../../../renderers/shared/collections.ts'
import { applicationRuntimePartId } from '../../../../../renderers/shared/model/application.ts'
import { isCustomPart } from '../../../../../renderers/shared/model/part.ts'
import { findHeir, listSuccessors } from '../../../bundle/item-projects.ts'
import type { LabRendering, PartManifest } from '../../../bundle/rendering.ts'
import { listFolderProviders, type PartOnHost } from '../folder-providers.ts'
import { isHandedOver, isNeededBy, listChangedPorts, type ApplicationChange } from './neighbours.ts'
import { createReferenceTest, listItemCommands } from './references.ts'

export interface PartLink {
  readonly needed: PartOnHost
  readonly dependant: PartOnHost
  /**
   * - needs: the dependant uses what the other change provides, such as a network or a folder.
   * - points-at: the dependant is a proxy or an item that uses a new application, or a new port of one.
   * - handover: a project, a file, a port or a name passes between them, so that neither change works alone.
   * - canary: both change the same application, on different hosts.
   */
  readonly kind: 'needs' | 'points-at' | 'handover' | 'canary'
}

interface ChangedPart extends PartOnHost, ApplicationChange {
  readonly before: PartManifest | undefined
  readonly after: PartManifest | undefined
}

export interface Revisions {
  readonly before: LabRendering
  readonly after: LabRendering
}

/** Only the changes on `hosts` count. A handover and a canary are listed in both directions. */
export function listPartLinks(revisions: Revisions, hosts: readonly string[]): readonly PartLink[] {
  const changed = hosts.flatMap((host) => listChangedParts(revisions, host))
  const applications = changed.filter(isApplication)
  const links: PartLink[] = []
  const link = (kind: PartLink['kind'], needed: PartOnHost, dependant: PartOnHost) =>
    links.push({ kind, needed: toPartOnHost(needed), dependant: toPartOnHost(dependant) })

  for (const other of changed) {
    const pointsAt = createNewPortTest(revisions.after, other)
    const providers = listFolderProviders(revisions, toWrites(other))
    for (const application of applications.filter((each) => each !== other)) {
      if (isHandover(revisions, application, other)) {
        link('handover', application, other)
        if (!isApplication(other)) link('handover', other, application)
      } else if (application.part === other.part) link('canary', application, other)

      const hasProvided = providers.some((provider) => isSamePart(provider, application))
      if (hasProvided || needsNeighbour(other, application)) link('needs', application, other)
      if (pointsAt(application)) link('points-at', application, other)
      if (other.host === application.host && other.part === applicationRuntimePartId && other.after !== undefined)
        link('needs', other, application)
    }
    if (isApplication(other)) for (const provider of providers) link('needs', provider, other)
  }
  return links
}

export function isSamePart(a: PartOnHost, b: PartOnHost): boolean {
  return a.host === b.host && a.part === b.part
}

export function hasSameFiles(a: PartManifest | undefined, b: PartManifest | undefined): boolean {
  const describe = (part?: PartManifest) =>
    JSON.stringify(part?.files.map(({ path, renderHash, mode, owner }) => [path, renderHash, mode, owner]))
  return describe(a) === describe(b)
}

function listChangedParts(revisions: Revisions, host: string): readonly ChangedPart[] {
  const [old = [], next = []] = [revisions.before, revisions.after].map(({ hosts }) => getOwn(hosts, host)?.parts)
  return unique([...old, ...next].map(({ id }) => id)).flatMap((part) => {
    const [before, after] = [old, next].map((parts) => parts.find(({ id }) => id === part))
    if (hasSameFiles(before, after)) return []
    return { host, part, draft: { part }, before, after, old: before?.application, next: after?.application }
  })
}

function isApplication({ old, next }: ChangedPart): boolean {
  return old !== undefined || next !== undefined
}

function toPartOnHost({ host, part }: PartOnHost): PartOnHost {
  return { host, part }
}

function toWrites({ host, part }: PartOnHost) {
  return { part, writes: [{ host, changes: [] }] }
}

function isHandover({ before, after }: Revisions, application: ChangedPart, other: ChangedPart): boolean {
  const { host, part } = application
  const isMove = (from: ChangedPart, to: ChangedPart) => from.next === undefined && to.old === undefined
  if (host !== other.host) return part === other.part && (isMove(application, other) || isMove(other, application))

  if (passesFile(application, other) || passesFile(other, application)) return true
  if (isApplication(other)) return isHandedOver(application, other) || isHandedOver(other, application)

  const versions = { old: getOwn(before.hosts, host), next: getOwn(after.hosts, host) }
  const isSuccessor = listSuccessors(versions, other.part).some(({ name }) => name === application.next?.name)
  return isSuccessor || findHeir(versions, part)?.id === other.part || takesPortOfItem(application, other)
}

function passesFile({ before }: ChangedPart, { after }: ChangedPart): boolean {
  return before?.files.some(({ path }) => after?.files.some((file) => file.path === path)) === true
}

/** Only the commands and probes of an item that is removed can tell which port it had. */
function takesPortOfItem(application: ChangedPart, { part, before, after }: ChangedPart): boolean {
  if (!isCustomPart(part) || before === undefined || after !== undefined) return false
  const words = listItemCommands(before).flatMap((act) => ('run' in act ? act.run.join(' ').split(/[^\w.]+/) : []))
  return listChangedPorts(application).gained.some(({ first }) => words.includes(String(first)))
}

/** The shared part has the program that removes an application. */
function needsNeighbour(other: ChangedPart, application: ChangedPart): boolean {
  if (other.host !== application.host) return false
  return other.part === applicationRuntimePartId ? other.after === undefined : isNeededBy(application, other)
}

/** A part that points at what an application already has works with its old version too. */
function createNewPortTest(after: LabRendering, other: ChangedPart): (application: ChangedPart) => boolean {
  if (isApplication(other) || other.after === undefined) return () => false

  const { service } = other.after
  const groups = getOwn(after.hosts, other.host)?.groups.filter(({ id }) => id.split('.')[0] === service) ?? []
  const ownMembers = groups.flatMap(({ members }) => members.flatMap(({ id, host }) => (host === other.host ? id : [])))
  const refers = createReferenceTest(after, { ...toWrites(other), reach: 'host', ownMembers }, after.contents)
  return (application) => {
    const { host, old, next } = application
    const { gained } = listChangedPorts(application)
    return next !== undefined && (old === undefined || gained.length > 0) && refers(host, next, gained)
  }
}
