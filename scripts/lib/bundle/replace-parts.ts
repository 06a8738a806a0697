/** Mixes two states of the hosts, part by part. Pure. */
import { compareStrings, getOwn, mapValues, sortedEntries } from '../../../renderers/shared/collections.ts'
import type { HostBundles, HostConfigBundle } from './rendering.ts'

type Parts = readonly { readonly host: string; readonly part: string }[]

/** Returns `hosts`, with these parts as `source` has them, or without them. Their groups and settings come with them. */
export function replaceParts(hosts: HostBundles, source: HostBundles, parts: Parts): HostBundles {
  const byHost = Map.groupBy(parts, ({ host }) => host)
  return mapValues(hosts, (bundle, host) => {
    const ids = byHost.get(host)?.map(({ part }) => part)
    return ids === undefined ? bundle : replaceHostParts(bundle, getOwn(source, host), ids)
  })
}

function replaceHostParts(bundle: HostConfigBundle, source: HostConfigBundle | undefined, ids: readonly string[]) {
  const mix = <Item extends { readonly id: string }>(own: readonly Item[], others: readonly Item[] = []) => {
    // The part "keepalived" has the group "keepalived.web", but "apps" is not the owner of "apps.shop".
    const isReplaced = (item: Item) =>
      ids.some((id) => item.id === id || ('members' in item && item.id.startsWith(`${id}.`)))
    const items = [...own.filter((item) => !isReplaced(item)), ...others.filter(isReplaced)]
    return items.toSorted((a, b) => compareStrings(a.id, b.id))
  }
  const parts = mix(bundle.parts, source?.parts)

  const replaced = [...bundle.parts, ...(source?.parts ?? [])].filter(({ id }) => ids.includes(id))
  const services = new Map(Object.entries(bundle.services))
  for (const { service } of replaced) {
    const settings = source?.services[service]
    if (settings !== undefined) services.set(service, settings)
    else if (parts.every((part) => part.service !== service)) services.delete(service)
  }
  const sortedServices = Object.fromEntries(sortedEntries(Object.fromEntries(services)))
  return { ...bundle, parts, services: sortedServices, groups: mix(bundle.groups, source?.groups) }
}
