/** Lists the network access that a change opens or closes, one line each. */
import type { TrafficRule, AllowedTrafficDiff } from '../../analysis/reachability.ts'
import { escapeInvisibleChars } from '../escape-invisible.ts'

/** Longer lists are shown as a count. */
const maxNames = 6

/** Empty if nothing opens or closes. */
export function formatNetworkReachabilityDiff({ opens, closes }: AllowedTrafficDiff): string {
  return [
    ...opens.map((traffic) => `opens ${formatAllowedTraffic(traffic)}\n`),
    ...closes.map((traffic) => `closes ${formatAllowedTraffic(traffic)}\n`),
  ].join('')
}

/** For example "10.0.1.0/24 → dns1 tcp 53, udp 53". */
function formatAllowedTraffic({ from, to, at }: TrafficRule): string {
  return `${listOrCount(from, 'sources')} → ${listOrCount(to, 'hosts')} ${listOrCount(at, 'ports')}`
}

function listOrCount(names: readonly string[], noun: string): string {
  return names.length > maxNames ? `${names.length} ${noun}` : names.map(escapeInvisibleChars).join(', ')
}
