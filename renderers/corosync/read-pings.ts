import { minKnetPingIntervalMs } from './pings.ts'
import { findCorosyncConfEntry, type ParsedCorosyncConf, type CorosyncConfEntry } from './parse-corosync-conf.ts'
import schema from './schema.json' with { type: 'json' }

/** Pairs of a key in lab/services/corosync.yaml and its key in corosync.conf. */
const pingKeys = [
  ['pingInterval', 'totem.interface.knet_ping_interval'],
  ['pingTimeout', 'totem.interface.knet_ping_timeout'],
] as const

export type KnetPingTimes = { readonly [word in (typeof pingKeys)[number][0]]?: number }

/** Returns the ping times that are equal on all links, because a lab has one value for all links. */
export function readKnetPingTimes({ links, settings }: ParsedCorosyncConf): KnetPingTimes {
  const rings = new Set(settings.map(({ key }) => key).filter((key) => /^nodelist\.node\.ring[0-7]_addr$/.test(key)))
  if (links.length !== rings.size) return {}
  const entries = pingKeys.flatMap(([labKey, key]) => {
    const [value = '', ...others] = new Set(links.map((link) => findCorosyncConfEntry(link, key)?.value ?? ''))
    const ms = others.length === 0 && /^\d+$/.test(value) ? Number(value) : 0
    return ms >= minKnetPingIntervalMs && ms <= schema.properties[labKey].maximum ? [[labKey, ms] as const] : []
  })
  return Object.fromEntries(entries)
}

/** Whether a corosync.conf setting is already covered by `pings`. */
export function isImportedKnetPingSetting(pings: KnetPingTimes, { key, value }: CorosyncConfEntry): boolean {
  return pingKeys.some(([labKey, confKey]) => confKey === key && pings[labKey] === Number(value))
}
