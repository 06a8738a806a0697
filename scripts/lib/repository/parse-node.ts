/** Parses a node given on one line, such as "pve1=198.51.100.11/24,198.51.100.1". */
import base from '../definition/schema/base.schema.json' with { type: 'json' }
import { ipFromBigInt, usableIpRangeOfSubnet, parseIpAddress } from '../../../renderers/shared/network/subnet.ts'
import type { InitWizardNode } from './answers.ts'
import { invalidInitAnswerError } from './invalid-answer.ts'

/**
 * Entries with a prefix length are addresses, and the others are gateways. The gateway defaults to the first address of
 * each subnet, as at most providers.
 * Throws a FailureError for a malformed line. The addresses themselves are validated later, with the lab.
 */
export function parseNodeArgument(text: string, others: readonly InitWizardNode[]): InitWizardNode {
  const [name = '', list, ...more] = text.split('=').map((part) => part.trim())
  if (list === undefined || more.length > 0)
    throw invalidInitAnswerError(`"${text}" is not in the form NAME=ADDRESS/PREFIX`, 'node', example)
  const { pattern, description } = base.$defs['base.hostName']
  if (!new RegExp(pattern, 'u').test(name)) {
    throw invalidInitAnswerError(`"${name}" is not a valid host name`, 'node', description.replace(/\.$/, ''))
  }
  if (others.some((other) => other.name === name)) {
    throw invalidInitAnswerError(`two nodes are named "${name}"`, 'node', 'give each node a unique name')
  }
  const parts = list.split(',').map((part) => part.trim())
  const addresses = parts.filter((part) => part.includes('/'))
  if (addresses.length === 0)
    throw invalidInitAnswerError(`"${text}" has no address with a prefix length`, 'node', example)
  const gateways = parts.filter((part) => !part.includes('/'))
  if (gateways.length > 0) return { name, addresses, gateways }
  const defaults = addresses.flatMap(defaultGateway)
  const withoutGateway = addresses.find(
    (address) => isSingleHostPrefix(address) && !defaults.some((ip) => isSameFamily(ip, address)),
  )
  if (withoutGateway === undefined)
    return { name, addresses, gateways: defaults, ...(defaults.length > 0 && { isGatewayGuessed: true }) }
  throw invalidInitAnswerError(
    `the gateway for ${withoutGateway} is missing`,
    'node',
    `add it after a comma: ${name}=${list},GATEWAY`,
  )
}

/** A /32 or /128 address. Its gateway is outside its subnet and cannot be guessed. */
function isSingleHostPrefix(text: string): boolean {
  const address = parseIpAddress(text)
  return address?.prefix === (address?.family === 4 ? 32 : 128)
}

function isSameFamily(a: string, b: string): boolean {
  return a.includes(':') === b.includes(':')
}

const example =
  'write NAME=ADDRESS/PREFIX, optionally followed by a comma and the gateway: pve1=198.51.100.11/24,198.51.100.1'

function defaultGateway(text: string): readonly string[] {
  const address = parseIpAddress(text)
  if (address === null || address.prefix === null) return []
  const { family, first, last } = usableIpRangeOfSubnet(text)
  const gateway = ipFromBigInt(family, first)
  return first > last || gateway === address.ip ? [] : [gateway]
}
