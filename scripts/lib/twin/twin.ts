/** A twin: every node and guest of a lab as a machine of its own, wired as the lab says, in the namespaces of this process. */
import { randomBytes } from 'node:crypto'
import { rm } from 'node:fs/promises'
import { join } from 'node:path'
import pLimit from 'p-limit'
import type { Bundle } from '../bundle/rendering.ts'
import { bareGuest, bareNode, type BareFile } from './machines/as-installed.ts'
import { command, run } from './command.ts'
import { newKeyPair } from './embedded/server.ts'
import type { Image } from './machines/image.ts'
import type { Belongings, KeptBase } from './kept-base.ts'
import { newMachine, type Machine } from './machines/machine.ts'
import { proxmoxFiles } from './machines/proxmox-node.ts'
import {
  cutLines,
  guestPortLines,
  lineCommands,
  lineLines,
  type LineState,
  namespaceLines,
  nodeLines,
  powerOffLines,
  visitorNamespace,
  visitorPortLines,
  visitorUnplugLines,
  wan,
  wanLines,
} from './machines/wan.ts'
import { untilBooted, untilSshAnswers, untilTrue } from './machines/wait.ts'
import { containerOn, initOn } from './node-image/container.ts'
import { hypervisorFor } from './node-image/hypervisor-for.ts'
import { realNodeFiles, type RealNodes } from './node-image/real-node.ts'
import type { GuestWires, NodeWires, Visitor, Wiring } from './machines/wiring.ts'

export interface TwinOptions {
  readonly wiring: Wiring
  /** Of both revisions, by host; those of the later one count. */
  readonly bundles: Readonly<Record<string, Bundle>>
  /** By host. */
  readonly images: Readonly<Record<string, Image>>
  /** Where the machines' own files are; on tmpfs, so that nothing of them is left. */
  readonly folder: string
  /** The machines' cgroups are below it. */
  readonly cgroup: string
  /** What the machines begin with; null: with nothing. */
  readonly kept: KeptBase | null
  /** Undefined: Proxmox VE nodes get test doubles. */
  readonly realNodes?: RealNodes | undefined
}

export interface Twin {
  /** OpenSSH's known_hosts, with every machine's addresses. */
  readonly knownHosts: string
  /** The only key that may log in. */
  readonly privateKey: string
  readonly names: readonly string[]
  /** By node: what the kernel said where it did not make its cables as slow and lossy as the lab says. */
  readonly refusedLines: ReadonlyMap<string, string>
  machine(host: string): Machine
  /** A node and the guests on it. */
  standingOn(node: string): readonly string[]
  /** Boots nodes and waits until the deployer could log in. */
  startNodes(names: readonly string[]): Promise<void>
  /** Boots guests whose nodes have the bridges they hang on, and plugs the visitors in. */
  startGuests(): Promise<void>
  /** Who stands on the node as a user goes to another one. */
  moveVisitors(node: string): Promise<void>
  /** A node, with all guests on it, loses its power. */
  powerOff(node: string): Promise<void>
  /** `isUp`: called for the node and for each guest on it as soon as it can be asked. */
  powerOn(node: string, isUp?: (host: string) => void): Promise<void>
  cut(node: string, how: 'down' | 'up'): Promise<void>
  /** The line between two nodes, which may go on reaching all others. */
  line(ends: readonly [string, string], from: LineState, to: LineState): Promise<void>
  /** Writes every machine's disk into a folder, and says by what keys machines with these disks are reached. */
  copyDisks(folder: string): Promise<Pick<Belongings, 'client' | 'knownHosts'>>
  close(): Promise<void>
}

/** How long a machine may take until its sshd answers. Milliseconds. */
const debianBootMs = 30_000
/** Proxmox VE's daemons take seconds of processor time each, and HA takes minutes to start a guest again. */
const proxmoxBootMs = 360_000

/** Wires the twin and lays out its machines; all are off. Expects network and mount namespaces of its own, and an empty /run/netns. */
export async function newTwin(options: TwinOptions): Promise<Twin> {
  const { wiring, bundles, images, folder, cgroup, kept, realNodes } = options
  const client = kept?.belongings.client ?? newKeyPair()
  const authkey = randomBytes(256)
  await ip(wanLines(wiring))
  const forwarding = ['net.ipv4.ip_forward=1', 'net.ipv6.conf.all.forwarding=1']
  await command(['ip', 'netns', 'exec', wan, 'sysctl', '--quiet', '--write', ...forwarding])
  const machines = new Map<string, Machine>()
  let knownHosts = kept?.belongings.knownHosts ?? ''
  const hypervisor = realNodes === undefined ? null : await hypervisorFor(realNodes, join(folder, '.shared'))
  const nodeFiles = realNodes === undefined ? proxmoxFiles : realNodeFiles(realNodes)
  const lay = async (name: string, own: (bare: Parameters<typeof bareNode>[1]) => readonly BareFile[]) => {
    const bundle = bundles[name]
    const { folder: system, packages } = imageFor(images, name)
    const hostKey = newKeyPair()
    const isMember = packages.includes('corosync')
    const isProxmox = bundle?.platform === 'proxmox' && bundle.kind === 'node'
    const files = own({
      hostKey,
      login: { user: bundle?.way.user ?? 'root', key: client.publicKey },
      ifupdown: packages.includes('ifupdown2'),
      chrony: packages.includes('chrony'),
      authkey: isMember && !isProxmox ? authkey : null,
    })
    const machine = await newMachine({
      name,
      image: system,
      folder: join(folder, name),
      cgroup: `${cgroup}/${name}`,
      files: kept === null ? [...files, ...(isProxmox ? nodeFiles : [])] : [],
      disk: kept === null ? null : join(kept.folder, `${name}.tar`),
      ...(isProxmox && hypervisor !== null ? { hypervisor } : {}),
    })
    machines.set(name, machine)
    if (kept !== null) return
    // Debian's package starts a cluster of one from its example; Proxmox VE's has none, and an owner who wants a cluster takes it away.
    if (isMember) await rm(join(machine.root, 'etc/corosync/corosync.conf'), { force: true })
    for (const address of bundle?.way.addresses ?? []) {
      const port = bundle?.way.port ?? 22
      knownHosts += `${port === 22 ? address : `[${address}]:${port}`} ${hostKey.publicKey}\n`
    }
  }
  await Promise.all([
    ...wiring.nodes.map((node) => lay(node.name, (bare) => bareNode(node, bare))),
    ...wiring.guests.map((guest) => lay(guest.name, (bare) => bareGuest(guest, bare))),
  ])
  for (const { network } of wiring.visitors) await ip(namespaceLines(visitorNamespace(network)))
  for (const { name } of wiring.guests) await ip(namespaceLines(name))

  const nodes = wiring.nodes.flatMap(({ name }) => machines.get(name) ?? [])
  const containers = new Map(wiring.containers?.map(({ name, vmid }) => [name, containerOn(nodes, name, vmid)]))
  /** By node, the containers that ran on it when it lost power. */
  const stopped = new Map<string, readonly string[]>()
  const bootMs = realNodes === undefined ? debianBootMs : proxmoxBootMs

  const machine = (host: string): Machine => {
    const found = machines.get(host) ?? containers.get(host)
    if (found === undefined) throw new Error(`there is no copy of the host ${host}`)
    return found
  }
  const nodeWires = (name: string): NodeWires => {
    const found = wiring.nodes.find((node) => node.name === name)
    if (found === undefined) throw new Error(`there is no copy of the node ${name}`)
    return found
  }
  const refusedLines = new Map<string, string>()
  const startNode = async (name: string) => {
    const wires = nodeWires(name)
    await ip(nodeLines(wires))
    const why = await refusalOf(lineCommands(wires))
    if (why !== null) refusedLines.set(name, why)
    await machine(name).boot()
    const way = bundles[name]?.way
    await untilSshAnswers(name, way?.addresses ?? [], way?.port ?? 22, bootMs)
    if (realNodes !== undefined) await untilBooted(machine(name), bootMs)
  }
  const untilSshd = (guest: string) =>
    untilTrue(`sshd of ${guest}`, bootMs, async () => {
      const { exit } = await machine(guest).exec(['systemctl', 'is-active', 'ssh'])
      return exit === 0
    })
  const startGuest = async (guest: GuestWires) => {
    for (const port of guest.ports) {
      await bridgeThere(guest.node, port.bridge)
      await ip(guestPortLines(guest.name, guest.node, port))
    }
    await machine(guest.name).boot()
    await untilSshd(guest.name)
  }
  /** By visitor, the node that it is plugged into. */
  const plugged = new Map<Visitor, string>()
  /** Several nodes may go or come at once; visitors are moved for one at a time, and never to one that is going. */
  const inTurn = pLimit(1)
  const going = new Set<string>()
  const plug = async (visitor: Visitor, node: string) => {
    await bridgeThere(node, visitor.bridge)
    await ip(visitorPortLines({ ...visitor, node }, wiring.visitors.indexOf(visitor)))
    plugged.set(visitor, node)
  }
  const unplug = async (visitor: Visitor) => {
    await ip(visitorUnplugLines(visitor))
    plugged.delete(visitor)
  }
  /** Whoever would die with the node could tell nothing of what the others still have. */
  const moveVisitors = async (node: string) => {
    for (const [visitor, at] of plugged) {
      if (at !== node) continue
      for (const next of [visitor.node, ...visitor.elsewhere]) {
        // A node that is new to the lab may have no bridge yet.
        if (next === node || going.has(next) || !machine(next).on || !(await isBridge(next, visitor.bridge))) continue
        await unplug(visitor)
        await plug(visitor, next)
        break
      }
    }
  }
  const guestsOn = (node: string) => wiring.guests.filter((guest) => guest.node === node)
  const containersOn = (node: string) =>
    (wiring.containers ?? []).filter(({ vmid }) => initOn(machine(node), vmid) !== null).map(({ name }) => name)

  return {
    get knownHosts() {
      return knownHosts
    },
    privateKey: client.privateKey,
    names: [...machines.keys()].toSorted(),
    refusedLines,
    machine,
    standingOn: (node) => [node, ...guestsOn(node).map(({ name }) => name), ...containersOn(node)],
    startNodes: async (names) => {
      await Promise.all(names.map(startNode))
    },
    startGuests: async () => {
      await Promise.all(wiring.guests.map(startGuest))
      for (const visitor of wiring.visitors) await plug(visitor, visitor.node)
    },
    moveVisitors,
    async powerOff(node) {
      going.add(node)
      stopped.set(node, containersOn(node))
      await inTurn(() => moveVisitors(node))
      const all = [machine(node), ...guestsOn(node).map(({ name }) => machine(name))].filter(({ on }) => on)
      await Promise.all(all.map((each) => each.powerOff()))
      for (const [visitor, at] of plugged) if (at === node) await unplug(visitor)
      // The namespace would keep bridges and the virtual address alive.
      await ip(powerOffLines(nodeWires(node)))
      for (const { name } of guestsOn(node)) await ip([`netns del ${name}`, ...namespaceLines(name)])
    },
    async powerOn(node, isUp = () => {}) {
      await startNode(node)
      going.delete(node)
      isUp(node)
      await Promise.all(guestsOn(node).map((guest) => startGuest(guest).then(() => isUp(guest.name))))
      await Promise.all((stopped.get(node) ?? []).map((guest) => untilSshd(guest).then(() => isUp(guest))))
      await inTurn(async () => {
        for (const visitor of wiring.visitors)
          if (!plugged.has(visitor) && [visitor.node, ...visitor.elsewhere].includes(node)) await plug(visitor, node)
      })
    },
    cut: (node, how) => ip(cutLines(nodeWires(node), how)),
    line: ([one, other], from, to) => ip(lineLines(nodeWires(one), nodeWires(other), from, to)),
    async copyDisks(into) {
      await Promise.all([...machines].map(([name, each]) => each.copyDisk(join(into, `${name}.tar`))))
      return { client, knownHosts }
    },
    async close() {
      await Promise.all([...machines.values()].filter(({ on }) => on).map((each) => each.powerOff()))
    },
  }
}

function imageFor(images: TwinOptions['images'], host: string): Image {
  const image = images[host]
  if (image === undefined) throw new Error(`no image was made for ${host}`)
  return image
}

/** In order; neighbours in one namespace go in one call. */
async function ip(lines: readonly string[]): Promise<void> {
  const calls: { readonly where: readonly string[]; readonly lines: string[] }[] = []
  for (const line of lines) {
    const [, namespace, rest] = /^((?:-6 )?-n \S+) (.*)$/.exec(line) ?? [null, null, line]
    const where = namespace === null || namespace === undefined ? [] : namespace.split(' ')
    const last = calls.at(-1)
    if (last !== undefined && last.where.join(' ') === where.join(' ')) last.lines.push(rest ?? '')
    else calls.push({ where, lines: [rest ?? ''] })
  }
  for (const call of calls) await command(['ip', ...call.where, '-batch', '-'], `${call.lines.join('\n')}\n`)
}

/** What the first command said that did not go well; null where all did. */
async function refusalOf(commands: readonly (readonly string[])[]): Promise<string | null> {
  for (const argv of commands) {
    const { exit, stderr } = await run(argv).catch((error: unknown) => ({ exit: null, stderr: String(error) }))
    if (exit !== 0) return stderr.trim().split('\n')[0] || `${argv[0]} ended with ${exit ?? 'a signal'}`
  }
  return null
}

async function bridgeThere(node: string, bridge: string): Promise<void> {
  await untilTrue(`the bridge ${bridge} on ${node}`, debianBootMs, () => isBridge(node, bridge))
}

async function isBridge(node: string, bridge: string): Promise<boolean> {
  const { exit } = await run(['ip', '-n', node, 'link', 'show', bridge])
  return exit === 0
}
