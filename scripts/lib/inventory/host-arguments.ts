/** Turns the host arguments of `quorate import` into SSH routes, before any lab exists. */
import type { PerHost } from '../../../renderers/renderer.ts'
import type { SshRoute } from '../bundle/rendering.ts'
import { isPrivateAddress, parseIpAddress } from '../../../renderers/shared/network/subnet.ts'
import { usageError, type FailureError } from '../failure.ts'

/**
 * Accepts "pve1=198.51.100.11", or a DNS name such as "pve1.example.net", which names the host pve1. Hosts with private
 * addresses are reached through those with public ones, if there are any.
 * Throws a FailureError (exit 2) for an invalid or duplicate host.
 */
export function parseImportHostArguments(args: readonly string[], user: string, port: number): PerHost<SshRoute> {
  if (!Number.isInteger(port) || port < 1 || port > 65_535)
    throw argumentError('--port must be a number from 1 to 65535')
  if (!/^[a-z_][a-z0-9._-]{0,31}$/.test(user)) throw argumentError('--user is not a valid user name')
  const hosts = args.map(parseHostArgument)
  const names = hosts.map(({ name }) => name.toLowerCase())
  const duplicate = hosts.find(({ name }, index) => names.indexOf(name.toLowerCase()) !== index)
  if (duplicate !== undefined) throw argumentError(`"${duplicate.name}" is listed twice`)
  const jumps = hosts.filter(({ address }) => !needsJumpHost(address)).map(({ name }) => name)
  const toRoute = (address: string) => ({ addresses: [address], port, user, via: needsJumpHost(address) ? jumps : [] })
  return Object.fromEntries(hosts.map(({ name, address }) => [name, toRoute(address)]))
}

function parseHostArgument(arg: string): { readonly name: string; readonly address: string } {
  const [, given, address = ''] = /^(?:([^=]*)=)?(.*)$/.exec(arg) ?? []
  const name = given ?? address.split('.')[0] ?? ''
  const isName = /^(?!\d+$)[a-z0-9](?:[a-z0-9-]{0,61}[a-z0-9])?$/i.test(name)
  const isAddress =
    parseIpAddress(address)?.prefix === null || /^(?![\d.]*$)[A-Za-z0-9](?:[A-Za-z0-9.-]*[A-Za-z0-9])?$/.test(address)
  if (isName && isAddress) return { name, address }
  throw argumentError(`${JSON.stringify(arg)} is not a valid host`)
}

function needsJumpHost(address: string): boolean {
  return parseIpAddress(address) !== null && isPrivateAddress(address)
}

function argumentError(what: string): FailureError {
  const next = 'list each host once as NAME=ADDRESS, for example pve1=198.51.100.11'
  return usageError('usage', 'import', { what, next })
}
