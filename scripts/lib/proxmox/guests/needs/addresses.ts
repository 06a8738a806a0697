/** Finds the machines that already answer at an address. */
import { queryOrFail } from '../../../hosts/command-runner.ts'
import type { PveQueryRunner } from '../../pvesh.ts'

export interface AnsweringAddress {
  readonly ip: string
  /** The reply came through a router, so it may be from another network that has the same subnet. */
  readonly isRouted: boolean
}

const pingScript =
  'seconds=$1; shift; for ip; do ping -c 1 -W "$seconds" "$ip" >/dev/null 2>&1 && echo "$ip $(ip -o route get "$ip" 2>/dev/null)" & done; wait'

/** Pings all addresses from the node at once. It takes `seconds` if one of them is free. */
export async function findAnsweringAddresses(
  commands: PveQueryRunner,
  node: string,
  addresses: readonly string[],
  seconds: number,
): Promise<readonly AnsweringAddress[]> {
  if (addresses.length === 0) return []

  const argv = ['sh', '-c', pingScript, 'sh', String(seconds), ...addresses]
  const lines = (await queryOrFail(commands, node, argv, "pinging the guests' addresses")).split('\n')

  return addresses.flatMap((ip) => {
    const route = lines.find((line) => line.startsWith(`${ip} `))
    return route === undefined ? [] : { ip, isRouted: route.includes(' via ') }
  })
}
