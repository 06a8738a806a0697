/** Hosts as a person names them, before there is any lab → how to get to them. */
import type { PerHost } from '../../../renderers/renderer.ts'
import type { Way } from '../bundle/rendering.ts'
import { isPrivate } from '../../../renderers/shared/network/subnet.ts'
import { readAddress } from '../definition/address.ts'
import { FailureError } from '../failure.ts'

/**
 * "pve1=198.51.100.11", or a name that is looked up: "pve1.example.net" is called pve1. Where some have addresses of the internet, those with
 * private ones are reached through them. Throws a FailureError (exit 2) for what is no host, or is named twice.
 */
export function askedHosts(words: readonly string[], user: string, port: number): PerHost<Way> {
  if (!Number.isInteger(port) || port < 1 || port > 65_535) throw unfit('--port is not a number from 1 to 65535')
  if (!/^[a-z_][a-z0-9_-]{0,31}$/.test(user)) throw unfit('--user is not a user name')
  const hosts = words.map(hostOf)
  const twice = hosts.find(({ name }, index) => hosts.findIndex((one) => one.name === name) !== index)
  if (twice !== undefined) throw unfit(`"${twice.name}" is named twice`)
  const open = hosts.filter(({ address }) => !isBehind(address)).map(({ name }) => name)
  return Object.fromEntries(
    hosts.map(({ name, address }) => {
      const via = isBehind(address) ? open : []
      return [name, { addresses: [address], port, user, via }]
    }),
  )
}

function hostOf(word: string): { readonly name: string; readonly address: string } {
  const [, given, address = ''] = /^(?:([^=]*)=)?(.*)$/.exec(word) ?? []
  const name = given ?? address.split('.')[0] ?? ''
  const isName = /^(?!\d+$)[a-z0-9](?:[a-z0-9-]{0,61}[a-z0-9])?$/.test(name)
  const isPlace =
    readAddress(address)?.prefix === null || /^(?![\d.]*$)[A-Za-z0-9](?:[A-Za-z0-9.-]*[A-Za-z0-9])?$/.test(address)
  if (isName && isPlace) return { name, address }
  throw unfit(`${JSON.stringify(word)} is not a host`)
}

function isBehind(address: string): boolean {
  return readAddress(address) !== null && isPrivate(address)
}

function unfit(what: string): FailureError {
  const next = 'name each host once, as NAME=ADDRESS: pve1=198.51.100.11'
  return new FailureError({ code: 'usage', what, where: 'import', now: 'no host was contacted', next }, 2)
}
