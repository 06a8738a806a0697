/** The summary that `quorate init` prints for a lab of new servers. */
import { pluralize } from '../../../renderers/shared/words.ts'
import { isOnPrivateLan } from '../../lib/inventory/networks/lan.ts'
import {
  isProxmoxPlatform,
  needsFirewall,
  type InitAnswers,
  type InitWizardNode,
} from '../../lib/repository/answers.ts'
import {
  chooseExampleGuestAddress,
  exampleGuestPath,
  locateExampleGuests,
} from '../../lib/repository/example-guests.ts'

/** Lets the user see every guessed value before it is deployed. */
export function describeNewLab(answers: InitAnswers, isPortGuessed: boolean): string {
  const { nodes, shape, witness } = answers
  const device = witness === null ? '' : `, and a quorum device at ${witness}`
  const lines = [`${pluralize(nodes.length, 'node')} (shape: ${shape ?? 'rented'})${device}`]
  const port = isPortGuessed ? `${answers.port} (guessed)` : answers.port
  for (const node of nodes) lines.push(`  ${describeNode(node, port)}`)
  if (isPortGuessed)
    lines.push(
      'Compare the guessed NIC with "ip link" on the servers, and correct "port" in lab/nodes/. It is often nic0.',
    )
  if (nodes.some(({ isGatewayGuessed }) => isGatewayGuessed === true))
    lines.push('Compare the guessed gateways with "ip route" on the servers, and correct them in lab/.')
  if (answers.installed === undefined) lines.push(describeGuessedRelease(answers))
  if (nodes.length === 2 && witness === null)
    lines.push('The two nodes are not clustered, because they have no quorum device (--witness).')
  if (isProxmoxPlatform(answers.platform)) lines.push(describeGuests(answers))
  if (needsFirewall(answers)) lines.push(...describeFirewall(answers))
  if (shape === undefined && isOnPrivateLan(nodes))
    lines.push(
      '\nThe nodes are on one LAN, but this lab has the private networks that rented servers need.',
      'To put guests on your LAN instead, without VPNs, delete the new folder and run init again with --shape lan.',
    )
  return `${lines.join('\n')}\n`
}

function describeNode({ name, addresses, gateways, isGatewayGuessed, port }: InitWizardNode, labPort: string): string {
  const gateway = gateways.length === 0 ? 'no gateway' : `gateway ${gateways.join(' and ')}`
  return `${name}: ${addresses.join(' and ')} on ${port ?? labPort}, ${gateway}${isGatewayGuessed === true ? ' (guessed)' : ''}`
}

function describeGuessedRelease({ platform }: InitAnswers): string {
  return isProxmoxPlatform(platform)
    ? 'The lab assumes Proxmox VE 9. For 8, set "debian: 12" in lab/lab.yaml and "version: 8" in lab/services/proxmox.yaml.'
    : 'The lab assumes Debian 13. For 12, set "debian: 12" in lab/lab.yaml.'
}

function describeFirewall({ platform, nodes, installed }: InitAnswers): readonly string[] {
  const closed = 'lab/services/firewall.yaml closes every port to the internet except SSH.'
  if (!isProxmoxPlatform(platform)) return [closed]

  const { sshUser = 'root', sshPort = 22 } = installed ?? {}
  const login = `${sshPort === 22 ? '' : `-p ${sshPort} `}${sshUser}@${nodes[0]?.addresses[0]?.split('/')[0]}`
  return [closed, `For the web interface, run "ssh -L 8006:localhost:8006 ${login}", and open https://localhost:8006.`]
}

function describeGuests(answers: InitAnswers): string {
  const example = chooseExampleGuestAddress(locateExampleGuests(answers))
  if (example === null) return 'The lab has no example guest, because it has no guest network with a free address.'
  const storage = (answers.storage ?? answers.nodes[0]?.storages?.[0])?.id
  const guessed = 'local-lvm (guessed; an installation on ZFS needs --storage local-zfs)'
  return `The example guest in lab/${exampleGuestPath} uses ${example}, and the storage ${storage ?? guessed}.`
}
