import type { Json, Lab } from '../renderer.ts'
import { isIpAddress, findContainingSubnet } from '../shared/network/subnet.ts'
import { findCorosyncConfEntry, type CorosyncConfEntry } from './parse-corosync-conf.ts'

/** Converts the quorum device of a running cluster to the lab's `device` value. Null if there is no device. */
export function importQdeviceDefinition(settings: readonly CorosyncConfEntry[], lab: Lab): Json {
  const deviceValue = (key: string) => findCorosyncConfEntry(settings, `quorum.device.${key}`)?.value
  const address = deviceValue('net.host')
  if (address === undefined) return null
  const owner = Object.values(lab.hosts).find((host) =>
    Object.values(host.addresses).some(({ addresses }) => addresses.some(({ ip }) => ip === address)),
  )
  const localNetwork = Object.values(lab.networks).find(
    ({ subnets }) => isIpAddress(address) && findContainingSubnet(address, subnets) !== null,
  )
  const [algorithm, votes, tls] = [deviceValue('net.algorithm'), deviceValue('votes'), deviceValue('net.tls')]
  return {
    host: owner?.name ?? address,
    network: localNetwork?.name ?? lab.management.network,
    ...(algorithm === undefined || algorithm === 'ffsplit' ? {} : { algorithm }),
    ...(votes === undefined || algorithm !== 'lms' ? {} : { votes: Number(votes) }),
    ...(tls === undefined || tls === 'on' ? {} : { tls }),
  }
}
