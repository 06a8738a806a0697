/** Names an application's data in messages. */
import type { DataStore } from '../shared/model/application-data.ts'
import type { ApplicationMount } from '../shared/model/application.ts'
import { formatTruncatedList, inflect } from '../shared/words.ts'

export function nameMount({ kind, source, target }: ApplicationMount): string {
  if (kind === 'anonymous') return `the anonymous volume at ${target}`
  return kind === 'bind' ? source : `the volume ${source}`
}

export function nameStore({ mounts: [mount] }: DataStore): string {
  return mount!.kind === 'anonymous' ? `the anonymous volume at ${mount!.service}:${mount!.target}` : nameMount(mount!)
}

const maxListed = 12

/** Up to two phrases, such as "/opt/shop/files" and "the volumes shop_db, shop_cache". */
export function nameStores(stores: readonly DataStore[]): readonly string[] {
  const isNamedVolume = ({ mounts: [mount] }: DataStore) => mount!.kind === 'volume' || mount!.kind === 'external'
  const others = stores.filter((store) => !isNamedVolume(store)).map(nameStore)
  const volumes = stores.filter(isNamedVolume).map(({ mounts: [mount] }) => mount!.source)
  return [
    ...(others.length === 0 ? [] : [formatTruncatedList(others, maxListed)]),
    ...(volumes.length === 0 ? [] : [`the ${inflect(volumes, 'volume')} ${formatTruncatedList(volumes, maxListed)}`]),
  ]
}

/** Completes "it is". */
export function describeObstacle({ obstacle, users }: DataStore): string {
  return {
    external: 'an external volume',
    share: 'a network share or device',
    outside: "outside the project's folder",
    shared: `also used by ${formatTruncatedList(users, 3)}`,
    'read-only': 'mounted read-only',
    system: 'not kept as data',
    none: 'not listed under save',
  }[obstacle ?? 'none']
}
