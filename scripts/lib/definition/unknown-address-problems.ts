/** Finds the services that need the address of a guest which gets it by DHCP, without a reservation. */
import type { Finding, Host, Lab } from '../../../renderers/renderer.ts'
import { hasUnknownAddress } from '../../../renderers/shared/network/guest-networks.ts'

/**
 * Every service reports a host that has no address in its network. So the checks run once more, as if such guests were
 * not attached there, and their errors about these guests get the advice that fits.
 */
export function addUnknownAddressErrors(lab: Lab, check: (lab: Lab) => readonly Finding[]): readonly Finding[] {
  const findings = check(lab)
  const guests = Object.values(lab.hosts).filter(({ addresses }) => Object.values(addresses).some(hasUnknownAddress))
  if (guests.length === 0) return findings
  const hosts = { ...lab.hosts, ...Object.fromEntries(guests.map((guest) => [guest.name, detachUnknown(guest)])) }
  const errors = check({ ...lab, hosts }).flatMap((finding) => {
    const words = finding.message.split(/[^\w-]+/)
    const guest = guests.find(({ name }) => words.includes(name))
    const unknown = Object.values(guest?.addresses ?? {}).filter(hasUnknownAddress)
    const network = unknown.find((attachment) => words.includes(attachment.network))?.network
    if (finding.severity !== 'error' || guest === undefined || network === undefined) return []
    if (!words.includes('address')) return []
    const help = `${guest.name} uses DHCP, so reserve an address for it and write  ${network}: { dhcp: true, address: ADDRESS }  in guests/${guest.name}.yaml`
    return [{ ...finding, help }]
  })
  const isReplaced = ({ at }: Finding) => errors.some((error) => JSON.stringify(error.at) === JSON.stringify(at))
  return [...findings.filter((finding) => !isReplaced(finding)), ...errors]
}

function detachUnknown(guest: Host): Host {
  const known = Object.entries(guest.addresses).filter(([, attachment]) => !hasUnknownAddress(attachment))
  return { ...guest, addresses: Object.fromEntries(known) }
}
