/** Hands out each key of a guest's configuration once, and collects what the lab cannot hold. */
import {
  findOtherOwner,
  parseGuestVolume,
  type GuestConfigVolume,
  type ParsedGuestConfig,
} from '../formats/parse-guest-config.ts'
import { isPveTrue } from '../formats/parse-property-string.ts'

export type SettingFilter = (key: string, value: string) => boolean

export interface GuestConfigReader {
  readonly type: 'lxc' | 'vm'
  readonly vmid: number
  /** All settings, including those that are taken. */
  readonly values: ReadonlyMap<string, string>
  /** The values of a key that may appear more than once. */
  listValues(key: string): readonly string[]
  /** Returns the value, and marks the key as handled. */
  take(key: string): string | undefined
  /** Takes all matching settings, in natural order. */
  takeAll(pattern: RegExp, filter?: SettingFilter): readonly (readonly [key: string, value: string])[]
  /** Records a setting that stays on the guest. `what` must not contain a value that could be a secret. */
  markUnmanaged(what: string): void
  readonly unmanaged: readonly string[]
}

export function createGuestConfigReader(
  type: 'lxc' | 'vm',
  vmid: number,
  { values, current }: ParsedGuestConfig,
): GuestConfigReader {
  const unread = new Map(values)
  const unmanaged: string[] = []
  const take = (key: string) => {
    const value = unread.get(key)
    unread.delete(key)
    return value
  }
  const sortKey = (key: string) => key.replace(/\d+$/, (number) => number.padStart(4, '0'))
  return {
    type,
    vmid,
    values,
    listValues: (key) => current.flatMap((setting) => (setting.key === key ? [setting.value] : [])),
    take,
    takeAll: (pattern, filter = () => true) =>
      [...unread.keys()]
        .filter((key) => pattern.test(key) && filter(key, unread.get(key) ?? ''))
        .toSorted((a, b) => (sortKey(a) < sortKey(b) ? -1 : 1))
        .map((key) => [key, take(key) ?? '']),
    markUnmanaged: (what) => void unmanaged.push(what),
    unmanaged,
  }
}

export function parseWholeNumber(text: string | undefined): number | undefined {
  return /^\d{1,10}$/.test(text ?? '') ? Number(text) : undefined
}

/** Omits the keys whose value is undefined, or an empty list or map. */
export function omitEmptyValues<T extends object>(values: T): { [K in keyof T]?: Exclude<T[K], undefined> } {
  const isEmpty = (value: unknown) =>
    value === undefined || (typeof value === 'object' && Object.keys(value ?? {}).length === 0)
  return Object.fromEntries(Object.entries(values).filter(([, value]) => !isEmpty(value))) as never
}

/** True, or undefined for a property that is off or absent, so that the lab omits it. */
export function trueIfSet(value: string | undefined): true | undefined {
  return isPveTrue(value) ? true : undefined
}

export interface ConfiguredVolume extends GuestConfigVolume {
  /** Set if the volume belongs to another guest. */
  readonly otherOwner: number | undefined
  /** Undefined unless the lab can describe the disk: it is the guest's own, on a storage, and a whole number of GiB. */
  readonly diskGiB: number | undefined
}

/** Parses the value of a disk or mount point. */
export function readGuestVolume({ vmid }: GuestConfigReader, value: string): ConfiguredVolume {
  const volume = parseGuestVolume(value)
  const isWholeGiB = /^[1-9]\d*[GT]$/.test(volume.properties.get('size') ?? '')
  const otherOwner = findOtherOwner(volume, vmid)
  const isSupported = isWholeGiB && volume.storage !== undefined && otherOwner === undefined
  return { ...volume, otherOwner, diskGiB: isSupported ? volume.sizeBytes / 2 ** 30 : undefined }
}

/** Names a disk without `diskGiB` in the report. */
export function describeUnsupportedVolume(key: string, { source, storage, otherOwner }: ConfiguredVolume): string {
  if (otherOwner !== undefined) return `${key} (${source} belongs to guest ${otherOwner}, and is deleted with it)`
  return storage === undefined ? `${key} (not on a storage)` : `${key} (its size is not a whole number of GiB)`
}
