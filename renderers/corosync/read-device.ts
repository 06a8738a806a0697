import type { Json, Lab } from '../renderer.ts'
import { isAddress, subnetOf } from '../shared/network/subnet.ts'
import { valueOf, type Setting } from './running.ts'

/** The quorum device of a running cluster as the lab says it; null where there is none. */
export function readDevice(settings: readonly Setting[], lab: Lab): Json {
  const of = (key: string) => valueOf(settings, `quorum.device.${key}`)?.value
  const address = of('net.host')
  if (address === undefined) return null
  const owner = Object.values(lab.hosts).find((host) =>
    Object.values(host.addresses).some(({ addresses }) => addresses.some(({ ip }) => ip === address)),
  )
  const near = Object.values(lab.networks).find(
    ({ subnets }) => isAddress(address) && subnetOf(address, subnets) !== null,
  )
  const [algorithm, votes, tls] = [of('net.algorithm'), of('votes'), of('net.tls')]
  return {
    host: owner?.name ?? address,
    network: near?.name ?? lab.management.network,
    ...(algorithm === undefined || algorithm === 'ffsplit' ? {} : { algorithm }),
    ...(votes === undefined || algorithm !== 'lms' ? {} : { votes: Number(votes) }),
    ...(tls === undefined || tls === 'on' ? {} : { tls }),
  }
}
