import { serviceOf, servicePlace, type Carried, type Lab } from '../renderer.ts'
import { detoursByHand, settings, type Vpn } from './settings.ts'
import type { TincService } from './schema.ts'

/** Whether packets find their way round a broken line, as its settings have it, whoever wrote them. */
export function carried(lab: Lab): readonly Carried[] {
  const service = serviceOf<TincService>(lab, 'tinc')
  const vpns = Object.values(settings(lab)).flatMap((mine) => Object.values(mine.vpns))
  return Object.keys(service?.networks ?? {}).flatMap((network) => {
    const vpn = vpns.find((each) => each.network === network)
    if (vpn === undefined) return []
    const at = servicePlace('tinc', 'networks', network)
    return [{ network, detours: vpn.peers.length > 1 && findsWay(vpn), at, help: helpFor(vpn) }]
  })
}

function helpFor({ own, peers }: Vpn): string {
  if (peers.length < 2) return 'give a third node an address in it, and set  detours: true  there'
  return own === true ? `set  ${detoursByHand}  under its options` : 'set  detours: true  there'
}

/** tinc.conf(5): "mst" is what tinc does by itself, 60 and 5 its times. Ten seconds are more than a cluster waits for one of its nodes. */
function findsWay({ detours, own, options }: Vpn): boolean {
  const { Broadcast = 'mst', IndirectData = 'no', PingInterval = '60', PingTimeout = '5' } = options
  const isTold = own === true ? Broadcast === 'mst' : detours === true
  return isTold && IndirectData.toLowerCase() === 'yes' && Number(PingInterval) + Number(PingTimeout) < 10
}
