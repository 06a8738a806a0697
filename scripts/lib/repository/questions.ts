/** The questions of `quorate init`. Each has a command-line option, a prompt, and usually a default. */
import { usableIpRangeOfSubnet, parseIpAddress, ipFromBigInt } from '../../../renderers/shared/network/subnet.ts'
import base from '../definition/schema/base.schema.json' with { type: 'json' }
import { findSharedSubnet, isOnPrivateLan } from '../inventory/networks/lan.ts'
import { inflect } from '../../../renderers/shared/words.ts'
import { findFreeSubnet, isProxmoxPlatform, invalidAnswer, type InitAnswers, type InitWizardNode } from './answers.ts'

type NetworkOption = 'port' | 'shape' | 'vpn' | 'carrier' | 'guests' | 'witness'
export type InitOption =
  NetworkOption | 'name' | 'domain' | 'platform' | 'node' | 'recipients' | 'repository' | 'storage'

export interface Question {
  /** The command-line option that answers the question. */
  readonly option: InitOption
  readonly text: string
  /** The default answer; null if the question is not asked. */
  readonly defaultAnswer: (answers: InitAnswers) => string | null
  /** If false, the default applies without a prompt. */
  readonly isAsked?: (answers: InitAnswers) => boolean
  /** Piped answers may stop before this question, because scripts for older releases do not know it. */
  readonly isOptional?: true
  /**
   * Adds the answer to `answers`. Throws a FailureError if it cannot be parsed. Consistency with the other answers is
   * checked by the lab's validation.
   */
  readonly applyAnswer: (answers: InitAnswers, answer: string) => InitAnswers
}

/** The storage for guests that the Proxmox VE installer creates on ext4 or XFS, on ZFS, and on Btrfs. */
const installerStorageTypes = new Map([
  ['local-lvm', 'lvmthin'],
  ['local-zfs', 'zfspool'],
  ['local-btrfs', 'btrfs'],
])

/**
 * In the order in which they are asked. The node question repeats until all nodes are entered. `carriers` lists the
 * available VPN services.
 */
export const listQuestions = (carriers: readonly string[]): readonly Question[] => [
  {
    option: 'name',
    text: 'name of the lab',
    defaultAnswer: ({ name }) => name,
    applyAnswer: (answers, name) => ({ ...answers, name }),
  },
  {
    option: 'domain',
    text: 'DNS domain of the hosts',
    // .internal is reserved, so it never collides with a public domain.
    defaultAnswer: ({ name }) => `${name}.internal`,
    applyAnswer: (answers, domain) => ({ ...answers, domain }),
  },
  {
    option: 'platform',
    text: 'operating system of the nodes: proxmox or debian',
    defaultAnswer: () => 'proxmox',
    applyAnswer: (answers, platform) => ({ ...answers, platform }),
  },
  {
    option: 'port',
    text: 'network interface of the nodes, as shown by "ip link"',
    defaultAnswer: () => 'eno1',
    applyAnswer: (answers, port) => ({ ...answers, port }),
  },
  {
    option: 'node',
    text: 'add a node, for example pve1=198.51.100.11/24 (press Enter when done)',
    defaultAnswer: () => null,
    applyAnswer: (answers, line) => ({ ...answers, nodes: [...answers.nodes, parseNodeArgument(line, answers.nodes)] }),
  },
  {
    option: 'shape',
    text: 'shape of the lab: "lan" (guests join the LAN of the nodes) or "rented" (guests get a private network, carried by a VPN)',
    defaultAnswer: ({ nodes }) => (isOnPrivateLan(nodes) ? 'lan' : null),
    applyAnswer: applyShape,
  },
  {
    option: 'vpn',
    text: 'subnet for a new VPN between the nodes, or "none" if they already have a VPN',
    defaultAnswer: ({ nodes, shape }) => (nodes.length < 2 || shape === 'lan' ? null : findFreeSubnet(nodes)),
    applyAnswer(answers, subnet) {
      if (subnet === 'none') return { ...answers, vpn: null }
      refuseOnLan(answers, 'vpn')
      return { ...answers, vpn: parseSubnet(subnet, answers.nodes.length) }
    },
  },
  {
    option: 'carrier',
    text: `VPN software: ${carriers.join(' or ')}`,
    defaultAnswer: ({ vpn }) => (vpn === null ? null : (carriers[0] ?? null)),
    applyAnswer(answers, name) {
      if (answers.vpn === null)
        throw invalidAnswer('a carrier was specified, but no new VPN is being set up', 'carrier', 'omit --carrier')
      if (!carriers.includes(name))
        throw invalidAnswer(`"${name}" is not a supported VPN`, 'carrier', `use ${carriers.join(' or ')}`)
      return name === carriers[0] ? answers : { ...answers, carrier: name }
    },
  },
  {
    option: 'guests',
    text: 'subnet for a guest network that spans all nodes, or "none"',
    defaultAnswer: defaultGuestSubnet,
    isAsked: ({ vpn }) => vpn !== null,
    applyAnswer: applyGuestSubnet,
  },
  {
    option: 'recipients',
    text: 'public age keys of the people who may decrypt the secrets, separated by commas, or "none" to add them later',
    defaultAnswer: () => 'none',
    applyAnswer: (answers, keys) => ({
      ...answers,
      recipients: keys === 'none' ? [] : keys.split(',').map(parseRecipient),
    }),
  },
  {
    option: 'witness',
    text: '[USER@]ADDRESS of an external quorum device, which adds one vote to an even number of nodes, or "none" (without one, two nodes are not clustered, because neither would have quorum alone)',
    defaultAnswer: ({ nodes }) => (hasEvenCount(nodes) ? 'none' : null),
    applyAnswer: applyWitness,
  },
  {
    option: 'repository',
    text: 'Proxmox VE package repository: no-subscription, enterprise (needs a subscription), or "none" to keep the current one',
    defaultAnswer: (answers) => (isProxmoxPlatform(answers.platform) ? 'none' : null),
    isOptional: true,
    applyAnswer(answers, repository) {
      if (repository === 'none') return answers
      if (!isProxmoxPlatform(answers.platform))
        throw invalidAnswer('these repositories are only available for Proxmox VE', 'repository', 'omit --repository')
      return { ...answers, repository }
    },
  },
  {
    option: 'storage',
    text: `storage for guests, as shown by "pvesm status": ${[...installerStorageTypes.keys()].join(', ')}, or "default" for the first`,
    defaultAnswer: ({ platform, guests, nodes }) =>
      isProxmoxPlatform(platform) && guests !== null && nodes[0]?.storages === undefined ? 'default' : null,
    isOptional: true,
    applyAnswer: applyStorage,
  },
]

const nodeHelp =
  'write NAME=ADDRESS/PREFIX, optionally followed by a comma and the gateway: pve1=198.51.100.11/24,198.51.100.1'

/**
 * Entries with a prefix length are addresses, and the others are gateways. The gateway defaults to the first address of
 * each subnet, as at most providers.
 * Throws a FailureError for a malformed line. The addresses themselves are validated later, with the lab.
 */
function parseNodeArgument(text: string, others: readonly InitWizardNode[]): InitWizardNode {
  const [name = '', list, ...more] = text.split('=').map((part) => part.trim())
  if (list === undefined || more.length > 0)
    throw invalidAnswer(`"${text}" is not in the form NAME=ADDRESS/PREFIX`, 'node', nodeHelp)
  const { pattern, description } = base.$defs['base.hostName']
  if (!new RegExp(pattern, 'u').test(name))
    throw invalidAnswer(`"${name}" is not a valid host name`, 'node', description.replace(/\.$/, ''))
  if (others.some((other) => other.name === name))
    throw invalidAnswer(`two nodes are named "${name}"`, 'node', 'give each node a unique name')
  const parts = list.split(',').map((part) => part.trim())
  const addresses = parts.filter((part) => part.includes('/'))
  if (addresses.length === 0) throw invalidAnswer(`"${text}" has no address with a prefix length`, 'node', nodeHelp)
  const gateways = parts.filter((part) => !part.includes('/'))
  if (gateways.length > 0) return { name, addresses, gateways }
  const defaults = addresses.flatMap(defaultGateway)
  for (const address of addresses.filter(isSingleHostPrefix)) {
    const hasGatewayInFamily = defaults.some((ip) => ip.includes(':') === address.includes(':'))
    const next = `add it after a comma: ${name}=${list},GATEWAY`
    if (!hasGatewayInFamily) throw invalidAnswer(`the gateway for ${address} is missing`, 'node', next)
  }
  return { name, addresses, gateways: defaults, ...(defaults.length > 0 && { isGatewayGuessed: true }) }
}

/** A /32 or /128 address. Its gateway is outside its subnet and cannot be guessed. */
function isSingleHostPrefix(text: string): boolean {
  const address = parseIpAddress(text)
  return address?.prefix === (address?.family === 4 ? 32 : 128)
}

function defaultGateway(text: string): readonly string[] {
  const address = parseIpAddress(text)
  if (address === null || address.prefix === null) return []
  const { family, first, last } = usableIpRangeOfSubnet(text)
  const gateway = ipFromBigInt(family, first)
  return first > last || gateway === address.ip ? [] : [gateway]
}

export function parseShape(text: string): 'lan' | 'rented' {
  if (text === 'lan' || text === 'rented') return text
  throw invalidAnswer(`"${text}" is not a valid shape`, 'shape', 'use lan or rented')
}

function applyShape(answers: InitAnswers, text: string): InitAnswers {
  if (parseShape(text) === 'rented') return isOnPrivateLan(answers.nodes) ? { ...answers, isBehindNat: true } : answers
  const subnet = findSharedSubnet(answers.nodes)
  if (subnet === null) {
    const next = 'correct their addresses and prefix lengths, or use rented'
    throw invalidAnswer('the nodes are not in one subnet that has room for guests', 'shape', next)
  }
  const canBridgeGuests = isProxmoxPlatform(answers.platform) && answers.installed?.bridge !== null
  return { ...answers, shape: 'lan', guests: canBridgeGuests ? subnet : null }
}

function refuseOnLan({ shape }: InitAnswers, option: string): void {
  if (shape === 'lan')
    throw invalidAnswer('a lab on a LAN gets no other network', option, `omit --${option}, or use --shape rented`)
}

function parseSubnet(text: string, nodes: number, option = 'vpn'): string {
  const next = 'write a subnet in CIDR notation, for example 10.0.0.0/24, or "none"'
  if (typeof parseIpAddress(text)?.prefix !== 'number')
    throw invalidAnswer(`"${text}" is not a valid subnet`, option, next)
  const { first, last } = usableIpRangeOfSubnet(text)
  if (last - first + 1n < nodes)
    throw invalidAnswer(`${text} is too small for ${nodes} ${option === 'vpn' ? 'nodes' : 'addresses'}`, option, next)
  return text
}

/** A single rented node needs no cluster network, but its guests still need a network of their own. */
function defaultGuestSubnet({ nodes, vpn, shape, platform }: InitAnswers): string | null {
  if (vpn !== null) return findFreeSubnet(nodes, [vpn])
  const isSingleRentedNode = shape !== 'lan' && nodes.length === 1 && isProxmoxPlatform(platform)
  return isSingleRentedNode ? findFreeSubnet(nodes, [findFreeSubnet(nodes)]) : null
}

/** The guest network is also a VPN, and needs one address for its router in addition to the nodes'. */
function applyGuestSubnet(answers: InitAnswers, text: string): InitAnswers {
  if (text === 'none') return { ...answers, guests: null }
  const { nodes, vpn } = answers
  refuseOnLan(answers, 'guests')
  if (vpn === null && nodes.length > 1)
    throw invalidAnswer(
      'a guest network needs a VPN between the nodes, but the lab has none',
      'guests',
      'omit --guests',
    )
  if (parseIpAddress(text)?.family === 6)
    throw invalidAnswer(`${text} is not an IPv4 subnet`, 'guests', 'write an IPv4 subnet, for example 10.1.0.0/24')
  return { ...answers, guests: parseSubnet(text, nodes.length + 1, 'guests') }
}

/** An age recipient is Bech32 (BIP 173) with the prefix "age". */
function parseRecipient(text: string): string {
  const key = text.trim()
  if (/^age1[02-9ac-hj-np-z]{58}$/.test(key)) return key
  // Never print the key if the user pasted the private one by mistake.
  const shown = key.toUpperCase().startsWith('AGE-SECRET-KEY') ? 'a private key' : `"${key}"`
  const next =
    'use the public key that "quorate secrets keygen" prints, which starts with "age1", or "none" to add it later'
  throw invalidAnswer(`${shown} is not a public age key`, 'recipients', next)
}

/** The lab's validation checks that the address is valid and not used by another host. */
function applyWitness(answers: InitAnswers, text: string): InitAnswers {
  if (text === 'none') return { ...answers, witness: null }
  const { nodes } = answers
  const [, witnessUser, witness = text] = /^(.+)@(.+)$/.exec(text) ?? []
  if (hasEvenCount(nodes)) return { ...answers, witness, ...(witnessUser !== undefined && { witnessUser }) }
  const what = `a quorum device needs an even number of nodes, but there ${inflect(nodes, 'is', 'are')} ${nodes.length}`
  throw invalidAnswer(what, 'witness', 'omit --witness')
}

function hasEvenCount({ length }: readonly unknown[]): boolean {
  return length > 0 && length % 2 === 0
}

/** Accepts a storage of the installer, or any other as ID:TYPE. The lab's validation checks both parts. */
function applyStorage(answers: InitAnswers, text: string): InitAnswers {
  if (text === 'default') return answers
  if (!isProxmoxPlatform(answers.platform))
    throw invalidAnswer('only Proxmox VE has storages', 'storage', 'omit --storage')
  const [, id = text, type = installerStorageTypes.get(text)] = /^(.+):(.+)$/.exec(text) ?? []
  // On Btrfs, the installer disables the storage "local", which otherwise holds the templates.
  const content = id === 'local-btrfs' ? ['images', 'rootdir', 'vztmpl'] : ['images', 'rootdir']
  if (type !== undefined) return { ...answers, storage: { id, type, content } }
  const next = `use ${[...installerStorageTypes.keys()].join(', ')}, or add the type that "pvesm status" shows, for example tank:zfspool`
  throw invalidAnswer(`"${text}" is not a storage of the Proxmox VE installer`, 'storage', next)
}
