/** Converts between the `create` section of a guest's file and its resolved form. */
import type { GuestCreateOptions, Json } from '../../../../renderers/shared/model/lab.ts'
import { sortEntriesByKey } from '../definition-file.ts'
import { parseMebibytes, formatMebibytes } from './mebibytes.ts'

/** The `create` section after schema validation. */
export interface RawGuestCreateSection extends Omit<GuestCreateOptions, 'diskGiB' | 'swapMiB' | 'mounts'> {
  readonly disk?: string
  readonly swap?: string
  readonly mounts?: Readonly<Record<string, { readonly disk: string; readonly backup?: boolean }>>
}

export function resolveGuestCreateOptions({
  disk,
  swap,
  features,
  mounts = {},
  ...plain
}: RawGuestCreateSection): GuestCreateOptions {
  const mountEntries = sortEntriesByKey(Object.entries(mounts)).map(([folder, { disk: size, ...rest }]) => {
    return [folder, { diskGiB: parseGibibytes(size), ...rest }] as const
  })
  return {
    ...plain,
    ...(disk === undefined ? {} : { diskGiB: parseGibibytes(disk) }),
    ...(swap === undefined ? {} : { swapMiB: parseMebibytes(swap) }),
    ...(features === undefined ? {} : { features: features.toSorted() }),
    ...(mountEntries.length === 0 ? {} : { mounts: Object.fromEntries(mountEntries) }),
  }
}

function parseGibibytes(text: string): number {
  return parseMebibytes(text) / 1024
}

/** The inverse of `resolveGuestCreateOptions`. */
export function serializeGuestCreateOptions({ diskGiB, swapMiB, mounts, ...plain }: GuestCreateOptions): Json {
  const mountEntries = Object.entries(mounts ?? {}).map(([folder, { diskGiB: size, ...rest }]) => {
    return [folder, { disk: formatMebibytes(size * 1024), ...rest }] as const
  })
  return {
    ...plain,
    ...(diskGiB === undefined ? {} : { disk: formatMebibytes(diskGiB * 1024) }),
    ...(swapMiB === undefined ? {} : { swap: formatMebibytes(swapMiB) }),
    ...(mountEntries.length === 0 ? {} : { mounts: Object.fromEntries(mountEntries) }),
  }
}
