/** Fresh Proxmox VE nodes with the real programs, as the installer leaves them on ZFS. A test file boots nodes once. */
import { mkdirSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import * as assert from 'uvu/assert'
import { renderers } from '../../../renderers/index.ts'
import { renderFolder } from '../../../scripts/lib/bundle/lab-rendering.ts'
import type { Ran } from '../../../scripts/lib/twin/command.ts'
import { wiringOf } from '../../../scripts/lib/twin/machines/wiring.ts'
import { mountPrivateFolders } from '../../../scripts/lib/twin/rehearsal-context.ts'
import { newTwin, type Twin } from '../../../scripts/lib/twin/twin.ts'
import { readSettings } from './settings.ts'

export const templateVolume = 'local:vztmpl/debian-13-standard_99.0-1_amd64.tar.gz'

const installersStorage = `dir: local
\tpath /var/lib/vz
\tcontent iso,vztmpl,backup,import

zfspool: local-zfs
\tpool rpool/data
\tsparse
\tcontent images,rootdir
`

export interface Nodes {
  readonly twin: Twin
  readonly names: readonly string[]
  /** Runs a shell script as root, not over the network. */
  run(node: string, script: string, input?: string): Promise<Ran>
  /** The same for a script that has to succeed; returns its trimmed output. */
  sh(node: string, script: string): Promise<string>
  /** Repeats the script until it succeeds. */
  until(node: string, script: string, seconds: number): Promise<string>
}

let isMounted = false

/** A new directory, of which nothing is left after the test file. */
export async function scratchFolder(name: string): Promise<string> {
  const { folder } = readSettings()
  if (!isMounted) await mountPrivateFolders(folder)
  isMounted = true
  mkdirSync(join(folder, `.${name}`))
  return join(folder, `.${name}`)
}

/** The nodes of the lab in this directory, with only their physical ports. Its guests do not exist. */
export async function bootLab(labFolder: string): Promise<Nodes> {
  const { image, template, folder, cgroup } = readSettings()
  const { definition, rendering } = await renderFolder(labFolder, dirname(labFolder), renderers)
  assert.ok(definition.lab !== null && rendering !== null, JSON.stringify(definition.problems))
  const wiring = { ...wiringOf([definition.lab]), guests: [], visitors: [] }
  const names = wiring.nodes.map(({ name }) => name)
  const files = { [`/var/lib/vz/template/cache/${templateVolume.split('/')[1]}`]: template }
  const twin = await newTwin({
    wiring,
    bundles: rendering.hosts,
    images: Object.fromEntries(names.map((name) => [name, image])),
    folder,
    cgroup,
    kept: null,
    realNodes: { image, storage: installersStorage, datasets: ['rpool/data'], files },
  })
  await twin.startNodes(names)
  const run = (node: string, script: string, input?: string) =>
    twin.machine(node).exec(['env', '-C', '/', 'HOME=/root', '/bin/sh', '-ec', script], input)
  const until = async (node: string, script: string, seconds: number): Promise<string> => {
    const deadline = Date.now() + seconds * 1000
    for (;;) {
      const { exit, stdout, stderr } = await run(node, script)
      if (exit === 0) return stdout.trim()
      assert.ok(Date.now() < deadline, `${node}: ${script}: exit ${exit}: ${stdout}${stderr}`)
      await sleep(3000)
    }
  }
  return { twin, names, run, until, sh: (node, script) => until(node, script, 0) }
}

/** pve1 at 192.0.2.11/24, pve2 at 192.0.2.12 and so on, on vmbr0 of one LAN. They are not a cluster, and do not know each other's keys. */
export async function bootNodes(count: number): Promise<Nodes> {
  const lab = join(await scratchFolder('nodes'), 'lab')
  writeLab(lab, lanLab(count))
  return await bootLab(lab)
}

/** The files of a lab with these nodes and no service. */
export function lanLab(count: number): Readonly<Record<string, string>> {
  const numbers = Array.from({ length: count }, (_, index) => index + 1)
  const node = (id: number) =>
    `id: ${id}\naddresses:\n  lan: { port: eno1, address: 192.0.2.${10 + id}/24, gateway: 192.0.2.1 }\n`
  return {
    'lab.yaml': 'name: bed\nplatform: proxmox\ndebian: 13\npackages: install\nmanagement: { network: lan }\n',
    'networks.yaml': 'lan: { carrier: physical, subnets: [192.0.2.0/24], bridge: vmbr0 }\n',
    ...Object.fromEntries(numbers.map((id) => [`nodes/pve${id}.yaml`, node(id)])),
  }
}

/** `files`: their text, by their path in the lab. */
export function writeLab(lab: string, files: Readonly<Record<string, string>>): void {
  for (const [path, text] of Object.entries(files)) {
    mkdirSync(dirname(join(lab, path)), { recursive: true })
    writeFileSync(join(lab, path), text)
  }
}
