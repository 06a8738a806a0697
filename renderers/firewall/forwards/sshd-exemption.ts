/**
 * OpenSSH 9.8 and later block an address after failed logins. Behind a forward that address is a node's, so one scanner
 * would lock out all other clients, and quorate too.
 */
import { isManagedHost, noEffect, serviceLabPath, type HostEffect, type Lab, type Part } from '../../renderer.ts'
import { hostPart, plainFile } from '../../shared/units/systemd.ts'
import { unique } from '../../shared/collections.ts'
import { layers } from '../../shared/model/part.ts'
import { findGuest, listGuestTraffic, usesPort, type PortForward } from './routes.ts'

const listPath = '/etc/quorate/forwarding-nodes'

/** The guest writes the drop-in itself, because an older sshd rejects the option. Existing exemptions are kept. */
const syncScript = [
  `list=\${QUORATE_ROOT-}${listPath} conf=\${QUORATE_ROOT-}/etc/ssh/sshd_config.d/00-quorate-forwards.conf`,
  'rm -f "$conf"',
  'config=$(sshd -T)',
  'exempt=$(echo "$config" | sed -n "s/^persourcepenaltyexemptlist //Ip")',
  '[ -n "$exempt" ] || exit 0',
  'if [ "$exempt" = none ]; then exempt=; fi',
  '[ ! -e "$list" ] || echo "PerSourcePenaltyExemptList $(cat "$list")${exempt:+,$exempt}" >"$conf"',
  'sshd -t',
  // Sessions survive a restart. A reload can fail if ssh.socket owns the port.
  'systemctl try-restart ssh.service',
].join('; ')

const sync: HostEffect = { ...noEffect, acts: [{ run: ['sh', '-ec', syncScript] }], maxSeconds: 1 }

/** Maps each guest whose sshd receives a forward to the node addresses that it sees as clients. */
export function listSshForwardSources(lab: Lab, forwards: readonly PortForward[]): ReadonlyMap<string, string[]> {
  const { port, otherPorts = [] } = lab.management
  const sources = new Map<string, string[]>()
  for (const forward of forwards) {
    const guest = findGuest(lab, forward.definition.guest)
    const isSsh = [port, ...otherPorts].some((each) => usesPort(listGuestTraffic(forward), 'tcp', each))
    if (guest === null || !isManagedHost(guest) || !isSsh) continue
    const addresses = [...(sources.get(guest.name) ?? []), ...forward.routes.map(({ nodeAddress }) => nodeAddress)]
    sources.set(guest.name, unique(addresses).toSorted())
  }
  return sources
}

export function sshdExemptionPart(addresses: readonly string[]): Part {
  const file = plainFile(serviceLabPath('firewall', 'forwards'), listPath, `${addresses.join(',')}\n`)
  return { ...hostPart('firewall.sshd', [{ ...file, onChange: sync }], sync.acts), layer: layers.access }
}
