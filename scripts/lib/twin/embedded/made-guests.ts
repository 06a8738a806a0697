/** Guests that the simulated pct and qm make: they are switched on and off with what their node says of them. */
import { existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs'
import { basename, dirname, join } from 'node:path'
import type { NewGuest, PerHost } from '../../../../renderers/renderer.ts'
import type { EmbeddedNode } from './node.ts'

/** `unmade`: guests that do not exist yet, by name. `nodes`: the folders of their nodes. Returns what has to be called when something changed. */
export function followGuests(
  unmade: PerHost<NewGuest>,
  nodes: readonly string[],
  guestOf: (name: string) => EmbeddedNode | undefined,
): () => void {
  /** By name, what its node says of the start that it runs since. */
  const on = new Map<string, string>()
  /** One is off before it is on again. */
  const turns = new Map<string, Promise<void>>()
  return () => {
    for (const [name, { vmid }] of Object.entries(unmade)) {
      const files = nodes.map((folder) => join(folder, 'run/guests', String(vmid)))
      const running = files.find((file) => existsSync(file))
      const start = running === undefined ? undefined : readFileSync(running, 'utf8')
      const guest = guestOf(name)
      if (guest === undefined || start === on.get(name)) continue
      const wasOn = on.has(name)
      if (start === undefined) on.delete(name)
      else on.set(name, start)
      const turn = async () => {
        if (wasOn) await guest.kill()
        if (start !== undefined) await guest.boot()
      }
      turns.set(name, (turns.get(name) ?? Promise.resolve()).then(turn))
    }
  }
}

/**
 * The addresses at which a guest answers now, by its configuration on one of the `nodes`. A VM keeps those in [special:cloudinit] until its next start. `planned`:
 * its addresses when the lab was started.
 */
export function liveAddresses(
  guest: NewGuest,
  nodes: readonly string[],
  planned: readonly string[],
): readonly string[] {
  const file = join(guest.tool === 'pct' ? 'lxc' : 'qemu-server', `${guest.vmid}.conf`)
  const path = nodes
    .map((folder) => join(folder, 'etc/pve/nodes', basename(folder), file))
    .find((each) => existsSync(each))
  if (path === undefined) return planned
  const sections = readFileSync(path, 'utf8').split(/^(?=\[)/m)
  const booted = sections.filter((section, index) => index === 0 || section.startsWith('[special:cloudinit]')).join('')
  const nics = new Map([...booted.matchAll(/^((?:net|ipconfig)\d+): (.*)/gm)].map(([, key, value]) => [key, value]))
  for (const key of /^added: (.*)/m.exec(booted)?.[1]?.split(',') ?? []) nics.delete(key)
  const addressesIn = (text: string): readonly string[] => text.match(/(?<=\bip6?=)[^/,]+/g) ?? []
  const created = addressesIn(guest.commands.flat().join())
  return [...addressesIn([...nics.values()].join()), ...planned.filter((address) => !created.includes(address))]
}

/** Nothing of them stands in a definition. */
const unsaid = ['ssh-public-keys', 'sshkeys']

/** What a node's /etc/pve has of a guest that was made, as its commands say. */
export function writeDefinition(folder: string, { node, tool, vmid, commands }: NewGuest): void {
  const [words = [], [, , , disk = '', size = ''] = []] = commands
  const first = words.findIndex((word) => word.startsWith('--'))
  const lines = words.slice(first).flatMap((word, index, all) => {
    const key = word.slice(2)
    if (index % 2 === 1 || unsaid.includes(key)) return []
    return [`${key}: ${storedAs(key, all[index + 1] ?? '', vmid, key === disk ? size : null)}\n`]
  })
  const path = join(folder, 'etc/pve/nodes', node, tool === 'pct' ? 'lxc' : 'qemu-server', `${vmid}.conf`)
  mkdirSync(dirname(path), { recursive: true })
  writeFileSync(path, lines.toSorted().join(''))
}

/** "STORE:8,mp=/srv" stands for a new volume. */
function storedAs(key: string, value: string, vmid: number, size: string | null): string {
  const [, storage = '', gibibytes = '', more = ''] = /^([^:,]+):(\d+)((?:,.*)?)$/.exec(value) ?? []
  if (!/^(?:rootfs|mp\d+|scsi0)$/.test(key)) return value
  const number = /\d+$/.exec(key)?.[0] ?? ''
  const options = more.replace(/,import-from=[^,]*/, '')
  return `${storage}:vm-${vmid}-disk-${key === 'rootfs' ? 0 : Number(number) + 1}${options},size=${size ?? `${gibibytes}G`}`
}
