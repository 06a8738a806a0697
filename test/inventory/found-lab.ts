/** A lab of this repository as running hosts would have it, without any host: what an import is given, and what it makes of that. */
import { renderers } from '../../renderers/index.ts'
import type { Lab, RunningFile } from '../../renderers/renderer.ts'
import { fill } from '../../scripts/lib/bundle/fill.ts'
import { sameMeaning } from '../../scripts/lib/bundle/meaning/same-meaning.ts'
import { renderLab } from '../../scripts/lib/bundle/render.ts'
import { quickSecrets } from '../quick-secrets.ts'
import { foundValues } from '../../scripts/lib/inventory/secrets/found-values.ts'
import { inventoryOf, type Inventory } from '../../scripts/lib/inventory/inventory.ts'
import { matches } from '../../scripts/lib/inventory/pattern.ts'
import { readersOf } from '../../scripts/lib/inventory/readers.ts'
import type { FoundHost } from '../../scripts/lib/inventory/running-host.ts'

/** Files by host and path. */
export type Files = Record<string, Record<string, RunningFile>>

const readers = await readersOf(renderers)
const patterns = readers.flatMap(({ reader }) => reader.paths)
const secrets = quickSecrets()

export function plain(text: string, mode = '0644'): RunningFile {
  return { mode, owner: 'root:root', text }
}

/** All files that the lab's hosts have once it is deployed, and what their nodes know of guests. */
export function filesOf(lab: Lab): Files {
  const { rendering } = renderLab(lab, renderers, {})
  const hosts = Object.values(rendering.hosts).map(({ host, parts }) => {
    const files = parts
      .flatMap((part) => part.files)
      .flatMap(({ path, mode, owner, content, copy }) => {
        const text = fill(rendering.contents[content] ?? [], secrets, { corosync: 5 })
        const file = { mode, owner, text }
        return copy === undefined ? [[path, file] as const] : [[path, file] as const, [copy.path, plain(text)] as const]
      })
    return [host, { ...Object.fromEntries(files), ...guestsOn(lab, host) }] as const
  })
  return Object.fromEntries(hosts)
}

function guestsOn(lab: Lab, node: string): Record<string, RunningFile> {
  const guests = Object.values(lab.hosts).filter(({ guest }) => guest?.node === node)
  const files = guests.map(({ name, guest, addresses }) => {
    const nets = Object.values(addresses).map(({ network, addresses: [address] }, index) => {
      const bridge = lab.networks[network]?.bridge
      return `net${index}: name=eth${index},bridge=${bridge},ip=${address?.ip}/${address?.prefix},type=veth\n`
    })
    return [`/etc/pve/nodes/${node}/lxc/${guest?.vmid}.conf`, plain(`hostname: ${name}\n${nets.join('')}`)] as const
  })
  return Object.fromEntries(files)
}

/** What an import of these hosts makes of their files. `reached`: the addresses that a person named. `missing`: paths that no host has. `standing`: what their kernels say. */
export function imported(
  files: Files,
  platform: FoundHost['platform'] = 'proxmox',
  reached: Readonly<Record<string, string>> = {},
  missing: readonly string[] = [],
  standing: Readonly<Record<string, FoundHost['standing']>> = {},
): Inventory {
  const hosts = Object.entries(files).map(([name, all]): FoundHost => {
    const asked = Object.entries(all).filter(([path]) => patterns.some((pattern) => matches(pattern, path)))
    const known = Object.fromEntries(asked)
    const kernel = { standing: standing[name] ?? [] }
    return { name, platform, files: known, debian: '12.9', missing, enabled: [], unread: [], ...kernel }
  })
  const wayTo = (host: string) => [reached[host] ?? []].flat()
  const ways = Object.fromEntries(
    Object.keys(files).map((host) => [host, { addresses: wayTo(host), port: 22, user: 'root', via: [] }]),
  )
  return inventoryOf(hosts, renderers, readers, ways, { labPath: 'lab', schema: '../lab.schema.json' })
}

/** Files that the first deployment of an import would write, and packages that it would ask for, by host. */
export function touched({ definition, rendering, secrets: found }: Inventory, files: Files): readonly string[] {
  if (definition.lab === null) return definition.problems.map(({ message }) => message)
  const values = foundValues(found)
  return Object.values(rendering.hosts).flatMap(({ host, parts }) =>
    parts.flatMap((part) => [
      ...part.files.flatMap(({ path, mode, owner, content, syntax }) => {
        const there = files[host]?.[path]
        if (there === undefined) return [`${host}${path} is new`]
        const text = fill(rendering.contents[content] ?? [], values, { corosync: 5 })
        const isKept = there.mode === mode && there.owner === owner && sameMeaning(syntax, there.text, text)
        return isKept ? [] : [`${host}${path} changes`]
      }),
      ...Object.keys(part.files.some(({ asFound }) => asFound !== true) ? {} : part.needs.packages),
    ]),
  )
}
