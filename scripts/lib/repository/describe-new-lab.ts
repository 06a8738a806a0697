/** Summarizes a new lab, so that the user sees every guessed value before it is deployed. */
import { pluralize } from '../../../renderers/shared/words.ts'
import { isProxmoxPlatform, type InitWizardAnswers, type InitWizardNode } from './answers.ts'
import { chooseExampleGuestAddress, exampleGuestPath } from './guest-example.ts'
import { isOnPrivateLan } from './lab-shape.ts'

export function describeNewLab(answers: InitWizardAnswers): string {
  const { nodes, shape, witness } = answers
  const device = witness === null ? '' : `, and a quorum device at ${witness}`
  const lines = [
    `${pluralize(nodes.length, 'node')} (shape: ${shape ?? 'rented'})${device}`,
    ...nodes.map((node) => `  ${describeNode(node, answers.port)}`),
    ...(nodes.some(({ isGatewayGuessed }) => isGatewayGuessed === true)
      ? ['Compare the guessed gateways with "ip route" on the servers, and correct them in lab/.']
      : []),
    ...(answers.installed === undefined ? [describeGuessedRelease(answers)] : []),
    ...(nodes.length === 2 && witness === null
      ? ['The two nodes are not clustered, because they have no quorum device (--witness).']
      : []),
    ...describeGuests(answers),
    ...(shape === undefined && isOnPrivateLan(nodes) ? ['', ...lanShapeAdvice] : []),
  ]
  return `${lines.join('\n')}\n`
}

const lanShapeAdvice = [
  'The nodes are on one LAN, but this lab has the private networks that rented servers need.',
  'To put guests on your LAN instead, without VPNs, delete the new folder and run init again with --shape lan.',
]

function describeNode({ name, addresses, gateways, isGatewayGuessed, port }: InitWizardNode, labPort: string): string {
  const gateway = gateways.length === 0 ? 'no gateway' : `gateway ${gateways.join(' and ')}`
  return `${name}: ${addresses.join(' and ')} on ${port ?? labPort}, ${gateway}${isGatewayGuessed === true ? ' (guessed)' : ''}`
}

function describeGuessedRelease({ platform }: InitWizardAnswers): string {
  return isProxmoxPlatform(platform)
    ? 'The lab assumes Proxmox VE 9. For 8, set "debian: 12" in lab/lab.yaml and "version: 8" in lab/services/proxmox.yaml.'
    : 'The lab assumes Debian 13. For 12, set "debian: 12" in lab/lab.yaml.'
}

function describeGuests(answers: InitWizardAnswers): readonly string[] {
  if (!isProxmoxPlatform(answers.platform)) return []
  const example = chooseExampleGuestAddress(answers)
  if (example === null) return ['The lab has no example guest, because it has no guest network with a free address.']
  const storage = (answers.storage ?? answers.nodes[0]?.storages?.[0])?.id
  const guessed = 'local-lvm (guessed; an installation on ZFS needs --storage local-zfs)'
  return [`The example guest in lab/${exampleGuestPath} uses ${example}, and the storage ${storage ?? guessed}.`]
}
