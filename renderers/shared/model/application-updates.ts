/** Decides whether a change of an application is an update, and says what it changes. */
import { unique } from '../collections.ts'
import { toRepository, type Application } from './application.ts'

export type ImageChange = {
  readonly service: string
  /** Null for a new service, unless it replaces one that had the same repository. */
  readonly from: string | null
  readonly to: string
}

type Images = Pick<Application, 'services'> | null | undefined

/**
 * Empty unless the change is an update. A service that is only added gets no data that another image wrote, but one
 * that takes the place of another may.
 */
export function listImageChanges(old: Images, next: Images): readonly ImageChange[] {
  if (old == null || next == null) return []
  const images = new Map(old.services.map(({ name, image }) => [name, image]))
  const removed = old.services.filter(({ name }) => next.services.every((service) => service.name !== name))
  const changes = next.services.flatMap(({ name, image }): ImageChange[] => {
    const from = images.get(name)
    if (from !== undefined) return from === image ? [] : [{ service: name, from, to: image }]
    if (old.services.some((each) => each.image === image)) return []
    const renamed = removed.find((each) => toRepository(each) === toRepository({ image }))
    return [{ service: name, from: renamed?.image ?? null, to: image }]
  })
  return removed.length > 0 || changes.some(({ from }) => from !== null) ? changes : []
}

/** The host saves the application's data before such a change. */
export function isImageUpdate(old: Images, next: Images): boolean {
  return listImageChanges(old, next).length > 0
}

/** Such as "postgres 17.6 → 18.1, redis 7.2 → 7.4". A change that several services share appears once. */
export function formatImageChanges(changes: readonly ImageChange[]): string {
  return unique(changes.map(formatImageChange)).join(', ')
}

/** Says only as much of the two references as it takes to tell them apart. */
export function formatImageChange({ from, to }: Pick<ImageChange, 'from' | 'to'>): string {
  const next = parseImage(to)
  if (from === null) return `adds ${next.shortName} ${formatVersion(next)}`

  const old = parseImage(from)
  if (old.fullName !== next.fullName) {
    const key = old.shortName === next.shortName ? 'fullName' : 'shortName'
    return `${old[key]} ${formatVersion(old)} → ${next[key]} ${formatVersion(next)}`
  }
  if (formatVersion(old) !== formatVersion(next))
    return `${next.shortName} ${formatVersion(old)} → ${formatVersion(next)}`

  const name = `${next.shortName} ${formatVersion(next)}`
  if (old.digest === next.digest) return `${name} (same image)`
  if (next.digest === '') return `${name} (no longer pinned to a digest)`
  return old.digest === '' ? `${name} (pinned to a digest)` : `${name} (new digest)`
}

export interface ImageReference {
  /** With the registry, unless that is Docker Hub. */
  readonly fullName: string
  readonly shortName: string
  /** Empty if the reference has none. */
  readonly tag: string
  /** Hexadecimal. Empty if the reference has none. */
  readonly digest: string
}

/** These say nothing without their owner, as in vaultwarden/server. */
const genericNames = /^(?:agent|api|app|backend|client|core|frontend|proxy|runner|server|ui|web|worker)$/

export function parseImage(image: string): ImageReference {
  const [, name = '', tag = '', digest = ''] = /^(.*?)(?::([^/:@]*))?(?:@(?:\w+:)?(.*))?$/s.exec(image)!
  const names = toRepository({ image }).split('/')
  return {
    fullName: name.replace(/^(?:(?:index\.|registry-1\.)?docker\.io\/)?(?:library\/)?/, ''),
    shortName: names.slice(genericNames.test(names.at(-1)!) ? -2 : -1).join('/'),
    tag,
    digest,
  }
}

function formatVersion({ tag, digest }: ImageReference): string {
  return tag || digest.slice(0, 12) || 'latest'
}
