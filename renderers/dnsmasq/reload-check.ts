/** Proves that dnsmasq has loaded new names and reservations. */
import { setDifference, type PartActivation, type ReloadCheck } from '../renderer.ts'
import script from './reload-check.sh'
import { dnsmasqNamesPath, dnsmasqReservationsPath, qualifyName, type DnsmasqSettings } from './settings.ts'

/**
 * Asks for every name that the step adds, changes or removes. No query shows a reservation, so the log has to. With a
 * hand-written configuration, dnsmasq need not read these files at all.
 */
export function dnsmasqReloadCheck({ before, after, files }: PartActivation<DnsmasqSettings>): ReloadCheck | null {
  const paths = files.map(({ path }) => path)
  const server = after?.addresses[0]
  if (before === null || after === null || server === undefined || after.byHand === true) return null
  if (!paths.every((path) => path === dnsmasqNamesPath || path === dnsmasqReservationsPath)) return null

  const [old, next] = [listRecords(before), listRecords(after)]
  const queries = [
    ...setDifference(next, old).map((record) => `+${record}`),
    ...setDifference(old, next).map((record) => `-${record}`),
  ]
  // A server without a range does not read the reservations.
  const loadsReservations = after.ranges.length > 0 && paths.includes(dnsmasqReservationsPath)
  const logged = loadsReservations ? dnsmasqReservationsPath : dnsmasqNamesPath
  const evidence = loadsReservations || queries.length === 0 ? 'log' : 'answers'
  const extras = (after.options ?? []).length > 0 ? 'options' : 'none'
  const args = [server, paths[0]!, logged, evidence, extras, ...queries]
  return { run: ['sh', '-c', script.text, 'sh', ...args], isRecordsOnly: true }
}

function listRecords(settings: DnsmasqSettings): readonly string[] {
  return settings.hosts.flatMap(({ name, ips }) =>
    ips.map((ip) => `${qualifyName(name, settings)}. ${ip.includes(':') ? 'AAAA' : 'A'} ${ip}`),
  )
}
