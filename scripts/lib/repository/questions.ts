/** What has to be known of a new lab: each has an option, a question, and mostly an answer that will do. */
import { hostRange, readAddress } from '../definition/address.ts'
import { freeSubnet, type Answers } from './answers.ts'
import { readNode } from './new-node.ts'
import { refusal } from './refusal.ts'

export interface Question {
  /** The option that answers it. */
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
  /** The answer of a person who gives none; null: it is not asked for. */
  readonly usual: (answers: Answers) => string | null
  /** Input may end before it, as that of scripts for older releases does. */
  readonly isOptional?: true
  /** What is known with the answer. Throws a FailureError for one that says nothing; the lab's rules hold it against all else. */
  readonly take: (answers: Answers, answer: string) => Answers
}

/** In the order in which they are asked. That for a node comes again until there are no more. */
export const questions: readonly Question[] = [
  {
    option: 'name',
    text: 'name of the lab',
    usual: ({ name }) => name,
    take: (answers, name) => ({ ...answers, name }),
  },
  {
    option: 'domain',
    text: 'domain for the names of its hosts',
    // Nobody on the internet will ever have it.
    usual: ({ name }) => `${name}.internal`,
    take: (answers, domain) => ({ ...answers, domain }),
  },
  {
    option: 'platform',
    text: 'what the nodes run: proxmox or debian',
    usual: () => 'proxmox',
    take: (answers, platform) => ({ ...answers, platform }),
  },
  {
    option: 'port',
    text: 'network interface of the nodes, as "ip link" shows it there',
    usual: () => 'eno1',
    take: (answers, port) => ({ ...answers, port }),
  },
  {
    option: 'node',
    text: 'a node, for example pve1=198.51.100.11/24 (Enter: no more)',
    usual: () => null,
    take: (answers, line) => ({ ...answers, nodes: [...answers.nodes, readNode(line, answers.nodes)] }),
  },
  {
    option: 'vpn',
    text: 'subnet of a new VPN between the nodes, or "none" if they have a VPN already',
    usual: ({ nodes }) => (nodes.length < 2 ? null : freeSubnet(nodes)),
    take: (answers, subnet) => ({
      ...answers,
      vpn: subnet === 'none' ? null : readSubnet(subnet, answers.nodes.length),
    }),
  },
  {
    option: 'guests',
    text: 'subnet of a network for guests that the nodes share, or "none"',
    usual: ({ nodes, vpn }) => (vpn === null ? null : freeSubnet(nodes, [vpn])),
    take: (answers, subnet) => ({ ...answers, guests: subnet === 'none' ? null : readGuests(subnet, answers) }),
  },
  {
    option: 'recipients',
    text: 'public age keys of the people who may read the secrets, separated by commas, or "none" for now',
    usual: () => 'none',
    take: (answers, keys) => ({ ...answers, recipients: keys === 'none' ? [] : keys.split(',').map(readRecipient) }),
  },
  {
    option: 'witness',
    text: 'address of a machine elsewhere that adds one vote to an even number of nodes, or "none": two nodes then form no cluster, because neither could run without the other',
    usual: ({ nodes }) => (isEven(nodes) ? 'none' : null),
    take: (answers, address) => ({ ...answers, witness: address === 'none' ? null : readWitness(address, answers) }),
  },
  {
    option: 'repository',
    text: 'package repository of Proxmox VE: no-subscription, enterprise (needs a subscription), or "none" to leave it as it is',
    usual: (answers) => (hasRepositories(answers) ? 'none' : null),
    isOptional: true,
    take(answers, repository) {
      if (repository === 'none') return answers
      if (!hasRepositories(answers))
        throw refusal('only Proxmox VE has these repositories', 'repository', 'leave it out')
      return { ...answers, repository }
    },
  },
]

function hasRepositories({ platform }: Answers): boolean {
  return platform !== 'debian'
}

function isEven({ length }: readonly unknown[]): boolean {
  return length > 0 && length % 2 === 0
}

/** Whether it is one, and nobody's else, is for the lab's rules to say. */
function readWitness(address: string, { nodes }: Answers): string {
  if (isEven(nodes)) return address
  const what = `a witness is for an even number of nodes, and there ${nodes.length === 1 ? 'is 1' : `are ${nodes.length}`}`
  throw refusal(what, 'witness', 'leave it out')
}

/** It is a VPN, too, and has a router beside the nodes. */
function readGuests(text: string, { nodes, vpn }: Answers): string {
  if (vpn === null)
    throw refusal(
      'a network for guests goes through the VPN between the nodes, and there is none',
      'guests',
      'leave it out',
    )
  if (readAddress(text)?.family === 6)
    throw refusal(`${text} is not an IPv4 subnet`, 'guests', 'write one, as in 10.1.0.0/24')
  return readSubnet(text, nodes.length + 1, 'guests')
}

function readSubnet(text: string, nodes: number, option = 'vpn'): string {
  const next = 'write a subnet in CIDR form, as in 10.0.0.0/24, or "none"'
  if (typeof readAddress(text)?.prefix !== 'number') throw refusal(`"${text}" is not a subnet`, option, next)
  const { first, last } = hostRange(text)
  if (last - first + 1n < nodes)
    throw refusal(`${text} has no room for ${nodes} ${option === 'vpn' ? 'nodes' : 'addresses'}`, option, next)
  return text
}

/** Bech32 (BIP 173) with age's prefix. */
function readRecipient(text: string): string {
  const key = text.trim()
  if (/^age1[02-9ac-hj-np-z]{58}$/.test(key)) return key
  // Somebody may have taken the wrong half.
  const shown = key.toUpperCase().startsWith('AGE-SECRET-KEY') ? 'a private key' : `"${key}"`
  throw refusal(`${shown} is not a public age key`, 'recipients', 'age-keygen prints it: it begins with "age1"')
}

/** With the question for the VPN's carrier, of which the registry knows. */
export function questionsWith(carriers: readonly string[]): readonly Question[] {
  const carrier: Question = {
    option: 'carrier',
    text: `what carries that VPN: ${carriers.join(' or ')}`,
    usual: ({ vpn }) => (vpn === null ? null : (carriers[0] ?? null)),
    take(answers, name) {
      if (answers.vpn === null) throw refusal('there is no new VPN to carry', 'carrier', 'leave it out')
      if (!carriers.includes(name))
        throw refusal(`"${name}" carries no VPN`, 'carrier', `name ${carriers.join(' or ')}`)
      return name === carriers[0] ? answers : { ...answers, carrier: name }
    },
  }
  return questions.flatMap((question) => (question.option === 'vpn' ? [question, carrier] : [question]))
}
