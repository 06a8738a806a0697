/** The questions of `quorate init`. Each has a command-line option, a prompt, and usually a default. */
import { usableHostRange, parseIpAddress } from '../definition/ip-address.ts'
import { findFreeSubnet, type InitAnswers } from './answers.ts'
import { parseNodeArgument } from './parse-node.ts'
import { invalidAnswerError } from './invalid-answer.ts'

export interface InitQuestion {
  /** The command-line option that answers the question. */
  readonly option:
    | 'name'
    | 'domain'
    | 'platform'
    | 'port'
    | 'node'
    | 'vpn'
    | 'carrier'
    | 'guests'
    | 'recipients'
    | 'witness'
    | 'repository'
  readonly text: string
  /** The default answer; null if the question is not asked. */
  readonly defaultAnswer: (answers: InitAnswers) => string | null
  /** Input may end before this question, as it does in scripts written for older releases. */
  readonly isOptional?: true
  /**
   * Adds the answer to `answers`. Throws a FailureError if it cannot be parsed. Consistency with the other answers is
   * checked by the lab's validation.
   */
  readonly applyAnswer: (answers: InitAnswers, answer: string) => InitAnswers
}

/** In the order in which they are asked. The node question repeats until all nodes are entered. */
export const baseInitQuestions: readonly InitQuestion[] = [
  {
    option: 'name',
    text: 'name of the lab',
    defaultAnswer: ({ name }) => name,
    applyAnswer: (answers, name) => ({ ...answers, name }),
  },
  {
    option: 'domain',
    text: 'domain for the names of its hosts',
    // .internal is reserved, so it never collides with a public domain.
    defaultAnswer: ({ name }) => `${name}.internal`,
    applyAnswer: (answers, domain) => ({ ...answers, domain }),
  },
  {
    option: 'platform',
    text: 'what the nodes run: proxmox or debian',
    defaultAnswer: () => 'proxmox',
    applyAnswer: (answers, platform) => ({ ...answers, platform }),
  },
  {
    option: 'port',
    text: 'network interface of the nodes, as "ip link" shows it there',
    defaultAnswer: () => 'eno1',
    applyAnswer: (answers, port) => ({ ...answers, port }),
  },
  {
    option: 'node',
    text: 'a node, for example pve1=198.51.100.11/24 (Enter: no more)',
    defaultAnswer: () => null,
    applyAnswer: (answers, line) => ({ ...answers, nodes: [...answers.nodes, parseNodeArgument(line, answers.nodes)] }),
  },
  {
    option: 'vpn',
    text: 'subnet of a new VPN between the nodes, or "none" if they have a VPN already',
    defaultAnswer: ({ nodes }) => (nodes.length < 2 ? null : findFreeSubnet(nodes)),
    applyAnswer: (answers, subnet) => ({
      ...answers,
      vpn: subnet === 'none' ? null : parseSubnet(subnet, answers.nodes.length),
    }),
  },
  {
    option: 'guests',
    text: 'subnet of a network for guests that the nodes share, or "none"',
    defaultAnswer: ({ nodes, vpn }) => (vpn === null ? null : findFreeSubnet(nodes, [vpn])),
    applyAnswer: (answers, subnet) => ({
      ...answers,
      guests: subnet === 'none' ? null : parseGuestSubnet(subnet, answers),
    }),
  },
  {
    option: 'recipients',
    text: 'public age keys of the people who may read the secrets, separated by commas, or "none" for now',
    defaultAnswer: () => 'none',
    applyAnswer: (answers, keys) => ({
      ...answers,
      recipients: keys === 'none' ? [] : keys.split(',').map(parseRecipient),
    }),
  },
  {
    option: 'witness',
    text: 'address of a machine elsewhere that adds one vote to an even number of nodes, or "none": two nodes then form no cluster, because neither could run without the other',
    defaultAnswer: ({ nodes }) => (hasEvenCount(nodes) ? 'none' : null),
    applyAnswer: (answers, address) => ({
      ...answers,
      witness: address === 'none' ? null : parseWitness(address, answers),
    }),
  },
  {
    option: 'repository',
    text: 'package repository of Proxmox VE: no-subscription, enterprise (needs a subscription), or "none" to leave it as it is',
    defaultAnswer: (answers) => (hasRepositories(answers) ? 'none' : null),
    isOptional: true,
    applyAnswer(answers, repository) {
      if (repository === 'none') return answers
      if (!hasRepositories(answers))
        throw invalidAnswerError('only Proxmox VE has these repositories', 'repository', 'leave it out')
      return { ...answers, repository }
    },
  },
]

function hasRepositories({ platform }: InitAnswers): boolean {
  return platform !== 'debian'
}

function hasEvenCount({ length }: readonly unknown[]): boolean {
  return length > 0 && length % 2 === 0
}

/** The lab's validation checks that the address is valid and not used by another host. */
function parseWitness(address: string, { nodes }: InitAnswers): string {
  if (hasEvenCount(nodes)) return address
  const what = `a witness is for an even number of nodes, and there ${nodes.length === 1 ? 'is 1' : `are ${nodes.length}`}`
  throw invalidAnswerError(what, 'witness', 'leave it out')
}

/** The guest network is also a VPN, and needs one address for its router in addition to the nodes'. */
function parseGuestSubnet(text: string, { nodes, vpn }: InitAnswers): string {
  if (vpn === null)
    throw invalidAnswerError(
      'a network for guests goes through the VPN between the nodes, and there is none',
      'guests',
      'leave it out',
    )
  if (parseIpAddress(text)?.family === 6)
    throw invalidAnswerError(`${text} is not an IPv4 subnet`, 'guests', 'write one, as in 10.1.0.0/24')
  return parseSubnet(text, nodes.length + 1, 'guests')
}

function parseSubnet(text: string, nodes: number, option = 'vpn'): string {
  const next = 'write a subnet in CIDR form, as in 10.0.0.0/24, or "none"'
  if (typeof parseIpAddress(text)?.prefix !== 'number')
    throw invalidAnswerError(`"${text}" is not a subnet`, option, next)
  const { first, last } = usableHostRange(text)
  if (last - first + 1n < nodes)
    throw invalidAnswerError(
      `${text} has no room for ${nodes} ${option === 'vpn' ? 'nodes' : 'addresses'}`,
      option,
      next,
    )
  return text
}

/** An age recipient is Bech32 (BIP 173) with the prefix "age". */
function parseRecipient(text: string): string {
  const key = text.trim()
  if (/^age1[02-9ac-hj-np-z]{58}$/.test(key)) return key
  // Never print the key if the user pasted the private one by mistake.
  const shown = key.toUpperCase().startsWith('AGE-SECRET-KEY') ? 'a private key' : `"${key}"`
  throw invalidAnswerError(
    `${shown} is not a public age key`,
    'recipients',
    'age-keygen prints it: it begins with "age1"',
  )
}

/** All questions, including the one for the VPN's carrier, whose choices come from the registry. */
export function listInitQuestions(carriers: readonly string[]): readonly InitQuestion[] {
  const carrier: InitQuestion = {
    option: 'carrier',
    text: `what carries that VPN: ${carriers.join(' or ')}`,
    defaultAnswer: ({ vpn }) => (vpn === null ? null : (carriers[0] ?? null)),
    applyAnswer(answers, name) {
      if (answers.vpn === null) throw invalidAnswerError('there is no new VPN to carry', 'carrier', 'leave it out')
      if (!carriers.includes(name))
        throw invalidAnswerError(`"${name}" carries no VPN`, 'carrier', `name ${carriers.join(' or ')}`)
      return name === carriers[0] ? answers : { ...answers, carrier: name }
    },
  }
  return baseInitQuestions.flatMap((question) => (question.option === 'vpn' ? [question, carrier] : [question]))
}
