/** The ports that a service publishes on its host. */
import { showValue } from '../../shared/display-value.ts'
import type { PublishedPort } from '../../shared/model/application.ts'
import { parseIpAddress } from '../../shared/network/subnet.ts'
import type { Place } from './interpolate.ts'
import type { ProjectReader } from './reader.ts'
import { getText, getValue, isResolved, listItems, type Value } from './values.ts'

export interface PortMapping {
  readonly published: PublishedPort
  /** The container's port to which the first published port leads. */
  readonly target: number
  readonly place: Place
}

type PortFields = Readonly<Record<'address' | 'published' | 'target' | 'protocol', string>>

/** Leaves out the ports that Docker chooses, whether freely or from a range. */
export function readPorts(reader: ProjectReader, service: Value): readonly PortMapping[] {
  const mappings = new Map<string, PortMapping>()
  for (const item of listItems(getValue(service, 'ports'))) {
    const read = (key: string) => reader.resolve(getText(item, key), 'this port')
    const fields =
      item.kind === 'text'
        ? splitShortSyntax(reader.resolve(item, 'this port'))
        : { address: read('host_ip'), published: read('published'), target: read('target'), protocol: read('protocol') }
    const [ports, targets] = [parseRange(fields.published || '0'), parseRange(fields.target)]
    const protocol = fields.protocol.toLowerCase() || 'tcp'
    const address = fields.address === '' ? null : parseIpAddress(fields.address)?.ip
    const isValid = ports !== null && targets !== null && /^(?:tcp|udp|sctp)$/.test(protocol) && address !== undefined
    if (!isValid || (ports.first > 0 && targets.count > 1 && ports.count !== targets.count)) {
      if (!isResolved(item)) continue
      const message = `${item.kind === 'text' ? showValue(item.text) : 'this entry'} is not a valid port`
      const help = 'write HOST:CONTAINER, such as "8080:80", "127.0.0.1:8080:80" or "6000-6009:6000-6009/udp"'
      reader.report(item.place, { rule: 'app-port-invalid', message, help })
      continue
    }
    if (ports.first === 0 || ports.count !== targets.count) continue

    const published = {
      protocol,
      address,
      first: ports.first,
      last: ports.first + ports.count - 1,
    }
    const key = JSON.stringify([{ ...published, address: published.address ?? '0.0.0.0' }, targets.first])
    mappings.set(key, { published, target: targets.first, place: item.place })
  }
  return [...mappings.values()]
}

/** [[ADDRESS:]PUBLISHED:]TARGET[/PROTOCOL] */
function splitShortSyntax(text: string): PortFields {
  const parts = text.split(':')
  const [target = '', protocol = ''] = parts.pop()!.split('/')
  const published = parts.pop() ?? ''
  return { address: parts.join(':').replace(/^\[(.*)\]$/, '$1'), published, target, protocol }
}

function parseRange(text: string): { readonly first: number; readonly count: number } | null {
  const [, first, last = first] = /^(\d+)(?:-(\d+))?$/.exec(text) ?? []
  const count = Number(last) - Number(first) + 1
  return count > 0 && Number(last) <= 65_535 ? { first: Number(first), count } : null
}
