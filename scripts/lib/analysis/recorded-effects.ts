/** Describes the edits that tell quorate a fact about a host, although they look as if they changed it. Pure. */
import { isDeepStrictEqual } from 'node:util'
import {
  defineEffect,
  selectServiceHosts,
  serviceDefinition,
  type Host,
  type Lab,
  type LabEffect,
} from '../../../renderers/renderer.ts'
import { getOwn } from '../../../renderers/shared/collections.ts'
import { defaultDebianRelease } from '../../../renderers/shared/model/lab.ts'

const releaseRecorded = defineEffect('release-recorded', 'notice', 'Records the Debian release of', 'host')
const networkRecorded = defineEffect('network-recorded', 'notice', 'Records the network of', 'node')

export function describeRecordedFacts(before: Lab, after: Lab): readonly LabEffect[] {
  const { hosts: selectors = [] } = serviceDefinition<{ hosts?: readonly string[] }>(after, 'interfaces') ?? {}
  const configured = new Set(selectServiceHosts(after, selectors).map(({ name }) => name))
  const effects: LabEffect[] = []

  for (const next of Object.values(after.hosts)) {
    const { name } = next
    const old = getOwn(before.hosts, name)
    if (old === undefined || old.guest?.vmid !== next.guest?.vmid) continue

    const [oldRelease, release] = [findRelease(old), findRelease(next)]
    if (oldRelease !== null && release !== null && oldRelease !== release) {
      const verb = release > oldRelease ? 'upgrade' : 'downgrade'
      effects.push(releaseRecorded(name, `Records that ${name} runs Debian ${release}. quorate does not ${verb} it.`))
    }

    if (next.kind !== 'node' || configured.has(name)) continue
    if (isDeepStrictEqual(listPhysicalLinks(before, old), listPhysicalLinks(after, next))) continue
    const detail = `Records new network settings for ${name}. quorate does not apply them, because services/interfaces.yaml does not list that node.`
    effects.push(networkRecorded(name, detail))
  }
  return effects
}

/** Null for a guest with another system. */
function findRelease({ debian = defaultDebianRelease, guest }: Host): number | null {
  return guest?.os === undefined ? debian : null
}

/** What /etc/network/interfaces has for a node's physical networks. A network's name is not among it. */
function listPhysicalLinks({ networks }: Lab, { addresses: attachments }: Host): ReadonlySet<unknown> {
  const links = Object.values(attachments).flatMap(({ network, addresses, gateways, port, bond, byDhcp }) => {
    const { carrier, mtu, bridge } = networks[network] ?? {}
    return carrier === 'physical' ? { addresses, gateways, port, bond, byDhcp, mtu, bridge } : []
  })
  return new Set(links)
}
