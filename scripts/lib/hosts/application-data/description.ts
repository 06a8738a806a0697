/** Decodes what a host says about an application's data. renderers/shared/applications/data.sh writes these lines. Pure. */
import { sumBy } from '../../../../renderers/shared/collections.ts'
import { isAtOrBelow } from '../../../../renderers/shared/model/application-data.ts'
import type { Application } from '../../../../renderers/shared/model/application.ts'
import { formatGibibytes } from '../../format-bytes.ts'

export interface DataDescription {
  /** If false, no image changes, and only `images` has entries. */
  readonly isUpdate: boolean
  /** By service, the image that the data last ran with. */
  readonly images: ReadonlyMap<string, string>
  /** By service, the images that change. */
  readonly nextImages: ReadonlyMap<string, string>
  /** In the order of the host, which numbers the folders of a copy by it. */
  readonly items: readonly DataItem[]
  /** What is writable, but neither copied nor restored. */
  readonly unsaved: readonly { readonly reason: string; readonly selector: string }[]
  /** The selectors of the data whose copy the new version has changed. A rollback has returned it nevertheless. */
  readonly damaged: readonly string[]
  /** The entries of `save` that match nothing that can be copied. */
  readonly unmatched: readonly string[]
  readonly spaces: readonly StoreSpace[]
  readonly holds: readonly string[]
}

export interface DataItem {
  /** Has the form of an entry of `Application.save`. */
  readonly selector: string
  /** False if the new version will create it. */
  readonly exists: boolean
  readonly kib: number
  readonly files: number
  readonly path: string
  /** The folder for copies on its file system. */
  readonly store: string
}

export interface StoreSpace {
  readonly store: string
  readonly neededKib: number
  readonly freeKib: number
  /** What must stay free after the copy. */
  readonly reserveKib: number
}

/** What a host has found just before the step of an update. */
export interface MeasuredUpdate {
  readonly host: string
  readonly application: Application
  readonly data: DataDescription
  /** What stopping the containers and copying the data may take on a slow disk. */
  readonly maxSeconds: number
  /** For example "saving 1.2 GiB of photos". Null if nothing is copied. */
  readonly activity: string | null
}

/** Each row has the fields of one line. Lines of other kinds are ignored. */
export function parseDataDescription(rows: readonly (readonly string[])[]): DataDescription {
  const select = (...kinds: string[]) => rows.filter(([kind = '']) => kinds.includes(kind))
  const exceptions = select('unsaved').map(([, reason = '', selector = '']) => ({ reason, selector }))
  return {
    isUpdate: select('update').length > 0,
    images: new Map(select('image').map(([, service = '', , reference = '']) => [service, reference])),
    nextImages: new Map(select('next').map(([, service = '', reference = '']) => [service, reference])),
    items: select('data', 'absent').map(([kind, selector = '', kib, files, path = '', store = '']) => ({
      selector,
      exists: kind === 'data',
      kib: parseCount(kib),
      files: parseCount(files),
      path,
      store,
    })),
    unsaved: exceptions.filter(({ reason }) => reason !== 'damaged'),
    damaged: exceptions.filter(({ reason }) => reason === 'damaged').map(({ selector }) => selector),
    unmatched: select('unmatched').map(([, selector = '']) => selector),
    spaces: select('space').map(([, store = '', needed, free, reserve]) => ({
      store,
      neededKib: parseCount(needed),
      freeKib: parseCount(free),
      reserveKib: parseCount(reserve),
    })),
    holds: select('hold').map(([, reason = '']) => reason),
  }
}

export function parseCount(field: string | undefined): number {
  return /^\d{1,15}$/.test(field ?? '') ? Number(field) : 0
}

/** Splits the output of a script into sections, each of which starts with a line of the kind `heading`. */
export function splitSections(output: string, heading: string): readonly (readonly (readonly string[])[])[] {
  const sections: string[][][] = []
  for (const line of output.split('\n')) {
    const fields = line.split('\t')
    if (fields[0] === heading) sections.push([])
    sections.at(-1)?.push(fields)
  }
  return sections
}

export function sumKib(items: readonly { readonly kib: number }[]): number {
  return sumBy(items, ({ kib }) => kib)
}

export function formatKib(kib: number): string {
  return formatGibibytes(kib * 1024)
}

/** As an entry of `save` would name it. A volume that the application does not declare keeps Docker's name. */
export function nameSelector(selector: string, app: Application | undefined): string {
  const [, kind, value = selector] = /^(\w+):(.*)$/s.exec(selector) ?? []
  if (app === undefined) return value
  if (kind === 'path') return isAtOrBelow(value, app.path) ? `.${value.slice(app.path.length)}` : value

  const mounts = app.services.flatMap((service) => service.mounts)
  const volume = mounts.find((mount) => mount.kind === 'volume' && mount.source === value)
  return volume === undefined ? value : (volume.key ?? value.slice(app.project.length + 1))
}

/** Such as "./media 31.0 GiB", the largest first. */
export function listSizes(items: readonly DataItem[], app: Application | undefined): readonly string[] {
  const groups = Map.groupBy(
    items.filter(({ exists }) => exists),
    ({ selector }) => nameSelector(selector, app),
  )
  const sorted = [...groups].toSorted(([, a], [, b]) => sumKib(b) - sumKib(a))
  return sorted.map(([name, group]) => `${name} ${formatKib(sumKib(group))}`)
}

const unsavedReasons = new Map([
  ['external', 'an external volume'],
  ['share', 'a network share'],
  ['outside', "outside the project's folder"],
  ['shared', 'also used by another project'],
  ['lost', 'the new version has deleted its copy'],
  ['damaged', 'the new version has changed its copy, which was restored as it is'],
  ['unlisted', 'not listed under save'],
])

/** Such as "/srv/media (outside the project's folder)". */
export function listUnsaved({ unsaved }: DataDescription, app: Application | undefined): readonly string[] {
  const names = unsaved.map(({ reason, selector }) => {
    const why = unsavedReasons.get(reason)
    return `${nameSelector(selector, app)}${why === undefined ? '' : ` (${why})`}`
  })
  return [...new Set(names)]
}
