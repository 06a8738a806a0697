import { often } from './pings.ts'
import { valueOf, type RunningCluster, type Setting } from './running.ts'
import schema from './schema.json' with { type: 'json' }

/** By the word of lab/services/corosync.yaml. */
const keys = [
  ['pingInterval', 'totem.interface.knet_ping_interval'],
  ['pingTimeout', 'totem.interface.knet_ping_timeout'],
] as const

export type Pings = { readonly [word in (typeof keys)[number][0]]?: number }

/** The times of pings that every link has alike: a lab has one for all. */
export function readPings({ links, settings }: RunningCluster): Pings {
  const rings = new Set(settings.map(({ key }) => key).filter((key) => /^nodelist\.node\.ring[0-7]_addr$/.test(key)))
  if (links.length !== rings.size) return {}
  const found = keys.flatMap(([word, key]) => {
    const [value = '', ...others] = new Set(links.map((link) => valueOf(link, key)?.value ?? ''))
    const ms = others.length === 0 && /^\d+$/.test(value) ? Number(value) : 0
    return ms >= often && ms <= schema.properties[word].maximum ? [[word, ms] as const] : []
  })
  return Object.fromEntries(found)
}

/** Whether a line of corosync.conf says the same as these. */
export function isAmong(pings: Pings, { key, value }: Setting): boolean {
  return keys.some(([word, own]) => own === key && pings[word] === Number(value))
}
