/** A node as a person names it in one line: "pve1=198.51.100.11/24,198.51.100.1". */
import base from '../definition/schema/base.schema.json' with { type: 'json' }
import { addressAt, hostRange, readAddress } from '../definition/address.ts'
import type { NewNode } from './answers.ts'
import { refusal } from './refusal.ts'

/**
 * Its name, addresses with their prefix, and gateways, which have none. Where no gateway is named, it is the first address of each subnet, as most
 * providers have it. Throws a FailureError for what is no such line; whether the addresses are sound is for the lab's rules to say.
 */
export function readNode(text: string, others: readonly NewNode[]): NewNode {
  const [name = '', list, ...more] = text.split('=').map((part) => part.trim())
  if (list === undefined || more.length > 0) throw refusal(`"${text}" is not a node`, 'node', example)
  const { pattern, description } = base.$defs['base.hostName']
  if (!new RegExp(pattern, 'u').test(name)) {
    throw refusal(`"${name}" cannot be the name of a host`, 'node', description.replace(/\.$/, ''))
  }
  if (others.some((other) => other.name === name)) {
    throw refusal(`there are two nodes "${name}"`, 'node', 'give each a name of its own')
  }
  const parts = list.split(',').map((part) => part.trim())
  const addresses = parts.filter((part) => part.includes('/'))
  if (addresses.length === 0) throw refusal(`"${text}" has no address with its prefix`, 'node', example)
  const gateways = parts.filter((part) => !part.includes('/'))
  if (gateways.length > 0) return { name, addresses, gateways }
  const usual = addresses.flatMap(usualGateway)
  const lost = addresses.find((address) => isAlone(address) && !usual.some((ip) => sameFamily(ip, address)))
  if (lost === undefined) return { name, addresses, gateways: usual }
  throw refusal(`the gateway of ${lost} is missing`, 'node', `add it after a comma: ${name}=${list},GATEWAY`)
}

/** An address that is a subnet by itself: its gateway is outside of it, and may be any. */
function isAlone(text: string): boolean {
  const address = readAddress(text)
  return address?.prefix === (address?.family === 4 ? 32 : 128)
}

function sameFamily(a: string, b: string): boolean {
  return a.includes(':') === b.includes(':')
}

const example = 'write NAME=ADDRESS/PREFIX, and the gateway after a comma: pve1=198.51.100.11/24,198.51.100.1'

function usualGateway(text: string): readonly string[] {
  const address = readAddress(text)
  if (address === null || address.prefix === null) return []
  const { family, first, last } = hostRange(text)
  const gateway = addressAt(family, first)
  return first > last || gateway === address.ip ? [] : [gateway]
}
