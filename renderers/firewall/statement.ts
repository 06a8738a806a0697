import { addressMatches, trafficMatch } from '../shared/formats/nft-match.ts'
import type { Flow } from '../renderer.ts'

/** Statements of nftables (nft(8)) that let a flow in, one for each family and protocol; `interfaceName`: by which it has to come, null for any. */
export function statementsOf({ title, from, traffic }: Flow, interfaceName: string | null): readonly string[] {
  // By name: an interface need not be there yet, and a VPN's comes and goes.
  const by = interfaceName === null ? [] : [`iifname "${interfaceName}"`]
  // Nobody's flow is in no family.
  const sources = from === null ? [[]] : addressMatches('saddr', from).map(({ text }) => [text])
  return sources.flatMap((source) =>
    traffic.map((one) => [...by, ...source, trafficMatch(one), `accept comment "${title}"`].join(' ')),
  )
}
