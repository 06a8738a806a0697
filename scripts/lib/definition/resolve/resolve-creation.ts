/** What a guest's file says of how the guest is made → how it is made. */
import type { Creation, Json } from '../../../../renderers/shared/model/lab.ts'
import { sortedByKey } from '../lab-file.ts'
import { mebibytes, written } from './mebibytes.ts'

/** As the schema promises it. */
export interface WrittenCreation extends Omit<Creation, 'diskGiB' | 'swapMiB' | 'mounts'> {
  readonly disk?: string
  readonly swap?: string
  readonly mounts?: Readonly<Record<string, { readonly disk: string; readonly backup?: boolean }>>
}

export function resolveCreation({ disk, swap, features, mounts = {}, ...plain }: WrittenCreation): Creation {
  const more = sortedByKey(Object.entries(mounts)).map(([folder, { disk: size, ...rest }]) => {
    return [folder, { diskGiB: gibibytes(size), ...rest }] as const
  })
  return {
    ...plain,
    ...(disk === undefined ? {} : { diskGiB: gibibytes(disk) }),
    ...(swap === undefined ? {} : { swapMiB: mebibytes(swap) }),
    ...(features === undefined ? {} : { features: features.toSorted() }),
    ...(more.length === 0 ? {} : { mounts: Object.fromEntries(more) }),
  }
}

function gibibytes(text: string): number {
  return mebibytes(text) / 1024
}

/** Backwards. */
export function writtenCreation({ diskGiB, swapMiB, mounts, ...plain }: Creation): Json {
  const more = Object.entries(mounts ?? {}).map(([folder, { diskGiB: size, ...rest }]) => {
    return [folder, { disk: written(size * 1024), ...rest }] as const
  })
  return {
    ...plain,
    ...(diskGiB === undefined ? {} : { disk: written(diskGiB * 1024) }),
    ...(swapMiB === undefined ? {} : { swap: written(swapMiB) }),
    ...(more.length === 0 ? {} : { mounts: Object.fromEntries(more) }),
  }
}
