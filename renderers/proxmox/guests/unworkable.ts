/** Settings of a new guest that Proxmox VE accepts, and that do not do what they seem to. */
import { doubt, hostPlace, mistakenKey, type Finding, type Lab } from '../../renderer.ts'
import type { Guest } from './guests-of.ts'
import { cardsOf } from './network-cards.ts'

export function unworkable(lab: Lab, host: Guest): readonly Finding[] {
  return [...findMissingGateway(lab, host), ...findBadMounts(host), ...findIgnoredByHa(host)]
}

/** Only if its node has a gateway there. Otherwise the network is isolated on purpose. */
function findMissingGateway(lab: Lab, host: Guest): readonly Finding[] {
  if (cardsOf(lab, host).some(({ at }) => at.some((option) => option.startsWith('gw')))) return []
  const routed = Object.values(lab.hosts[host.guest.node]?.addresses ?? {}).find(
    ({ network, gateways }) => gateways.length > 0 && Object.hasOwn(host.addresses, network),
  )
  if (routed === undefined) return []
  const { network, gateways } = routed
  const message = `${host.name} gets no default route, so it cannot reach the internet or install packages`
  const help = `write  ${network}: { address: ${host.addresses[network]?.addresses[0]?.ip}, gateway: ${gateways[0]} }`
  return [doubt('guest-without-gateway', hostPlace(host, 'addresses', network), message, help)]
}

function findBadMounts(host: Guest): readonly Finding[] {
  return Object.keys(host.guest.create?.mounts ?? {})
    .filter((folder) => /^\/(?:proc|sys)(?:\/|$)|^\/(?:dev|etc|usr|bin|sbin|lib)$/.test(folder))
    .map((folder) => {
      const message = `an empty disk on ${folder} would keep the container from starting`
      return mistakenKey(
        'mount-on-system',
        hostPlace(host, 'create', 'mounts', folder),
        message,
        'use /srv, for example',
      )
    })
}

function findIgnoredByHa(host: Guest): readonly Finding[] {
  const { create, lossMinutes } = host.guest
  const keys = [...(create?.boot === false ? ['boot'] : []), ...(create?.order === undefined ? [] : ['order'])]
  return (lossMinutes === undefined ? [] : keys).map((key) => {
    const message = `"${key}" has no effect, because HA decides when ${host.name} starts`
    return doubt('no-effect', hostPlace(host, 'create', key), message, `remove "${key}" or "survives"`)
  })
}
