/**
 * Boots fresh Proxmox VE nodes with the real programs, in the state of a new installation on ZFS. A test file can boot
 * nodes only once.
 */
import { mkdirSync, mkdtempSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import * as assert from 'uvu/assert'
import { renderers } from '../../../renderers/index.ts'
import { renderLabFolder } from '../../../scripts/lib/bundle/load-lab.ts'
import { runProcess, runProcessOrThrow, type ProcessResult } from '../../../scripts/lib/rehearsal/run-process.ts'
import type { RehearsalMachine } from '../../../scripts/lib/rehearsal/machines/machine.ts'
import { buildRehearsalNetworkTopology } from '../../../scripts/lib/rehearsal/machines/topology.ts'
import { mountRehearsalTmpfsFolders } from '../../../scripts/lib/rehearsal/rehearsal-context.ts'
import { createRehearsalEnvironment, type RehearsalEnvironment } from '../../../scripts/lib/rehearsal/twin.ts'
import copyVmDisks from './copy-vm-disks.sh'
import { archiveMountPoint, preinstallExtraPackages } from './extra-packages.ts'
import { readTestBedSettings } from './settings.ts'
import vma from './vma.sh'

export const templateVolume = 'local:vztmpl/debian-13-standard_99.0-1_amd64.tar.zst'

const installerStorageCfg = `dir: local
\tpath /var/lib/vz
\tcontent iso,vztmpl,backup,import

zfspool: local-zfs
\tpool rpool/data
\tsparse
\tcontent images,rootdir
`

export interface ProxmoxNodes {
  readonly twin: RehearsalEnvironment
  readonly names: readonly string[]
  /** Runs a shell script as root, without using the network. */
  run(node: string, script: string, input?: string): Promise<ProcessResult>
  /** Like `run`, but the script must succeed. Returns its trimmed output. */
  sh(node: string, script: string): Promise<string>
  /** Discards the nodes with their disks, and boots new installations in their place. */
  reinstall(nodes: readonly string[]): Promise<void>
  /** Repeats the script until it succeeds. */
  until(node: string, script: string, seconds: number): Promise<string>
}

let isMounted = false

/** Creates a directory that is removed when the test file ends. */
export async function createScratchFolder(name: string): Promise<string> {
  const { folder } = readTestBedSettings()
  if (!isMounted) await mountRehearsalTmpfsFolders(folder)
  isMounted = true
  return mkdtempSync(join(folder, `.${name}-`))
}

/**
 * Boots the nodes of the lab in `labFolder`, with only their physical NICs. The lab's guests are not created. Unless
 * `preinstall` is false, the nodes already have tinc, HAProxy and the like.
 */
export async function bootLab(
  labFolder: string,
  { preinstall = true }: { readonly preinstall?: boolean } = {},
): Promise<ProxmoxNodes> {
  const { image: bare, archive, template, folder, cgroup } = readTestBedSettings()
  const image = preinstall ? await preinstallExtraPackages(bare, archive, await createScratchFolder('packages')) : bare
  const { definition, rendering } = await renderLabFolder(labFolder, dirname(labFolder), renderers)
  assert.ok(definition.lab !== null && rendering !== null, JSON.stringify(definition.problems))
  const topology = { ...buildRehearsalNetworkTopology([definition.lab]), guests: [], testClients: [] }
  const names = topology.nodes.map(({ name }) => name)
  const files = {
    [`/var/lib/vz/template/cache/${templateVolume.split('/')[1]}`]: template,
    [archiveMountPoint]: archive,
  }
  const twin = await createRehearsalEnvironment({
    topology,
    bundles: rendering.hosts,
    images: Object.fromEntries(names.map((name) => [name, image])),
    folder,
    cgroup,
    cached: null,
    realNodes: { image, storage: installerStorageCfg, datasets: ['rpool/data'], files },
  })
  await mountSharedDisk(join(folder, '.shared'))
  await twin.startNodes(names)
  const run = (node: string, script: string, input?: string) => runScript(twin.machine(node), script, input)
  const until = async (node: string, script: string, seconds: number): Promise<string> => {
    const deadline = Date.now() + seconds * 1000
    for (;;) {
      const { exit, stdout, stderr } = await run(node, script)
      if (exit === 0) return stdout.trim()
      assert.ok(Date.now() < deadline, `${node}: ${script}: exit ${exit}: ${stdout}${stderr}`)
      await sleep(3000)
    }
  }
  const prepare = async (node: string) => {
    // The template is larger than that of a rehearsal.
    await runProcessOrThrow(['mount', '-o', 'remount,size=12g', dirname(twin.machine(node).root)])
    await run(node, 'cat >/usr/bin/vma; chmod 755 /usr/bin/vma', vma.text)
    await run(node, 'sh', copyVmDisks.text)
  }
  const reinstall = async (nodes: readonly string[]) => {
    await Promise.all(nodes.filter((node) => twin.machine(node).isOn).map((node) => twin.powerOff(node)))
    await Promise.all(
      nodes.map((node) =>
        twin
          .reinstall(node)
          .then(() => twin.powerOn(node))
          .then(() => prepare(node)),
      ),
    )
  }
  for (const name of names) await prepare(name)
  return { twin, names, run, until, reinstall, sh: (node, script) => until(node, script, 0) }
}

/**
 * Puts the nodes' /mnt/rehearsal on ext4. There, as on NFS, vzdump has its temporary folder in dump/, which a
 * container's root must be able to enter. On tmpfs it uses /var/tmp.
 */
async function mountSharedDisk(mountPoint: string): Promise<void> {
  const script = `disk=$(mktemp -p /var/tmp); trap 'rm "$disk"' EXIT
    truncate -s 16G "$disk"; mkfs.ext4 -q -O ^has_journal "$disk"; mount -o loop "$disk" "$1"; rmdir "$1/lost+found"`
  await runProcessOrThrow(['sh', '-ec', script, 'sh', mountPoint])
}

/**
 * Safe while the node shuts down, when systemd briefly stops all processes. nsenter would then stop itself and never
 * reap its child, which keeps the node's PID 1 from exiting. So timeout, without a limit, forks in its place.
 */
function runScript(machine: RehearsalMachine, script: string, input?: string): Promise<ProcessResult> {
  const enter = [...machine.nsenterPrefix().toSpliced(1, 0, '--no-fork'), '/usr/bin/timeout', '--foreground', '0']
  const env = ['env', '-i', '-C', '/', 'PATH=/usr/sbin:/usr/bin:/sbin:/bin', 'HOME=/root']
  return runProcess([...enter, ...env, '/bin/sh', '-ec', script], input)
}

/**
 * Boots pve1 at 192.0.2.11/24, pve2 at 192.0.2.12 and so on, on vmbr0 in one LAN. The nodes are not clustered and do
 * not know each other's keys.
 */
export async function bootNodes(count: number): Promise<ProxmoxNodes> {
  const lab = join(await createScratchFolder('nodes'), 'lab')
  writeLab(lab, lanLab(count))
  return await bootLab(lab)
}

/** Returns the files of a lab with `count` nodes and no services. */
export function lanLab(count: number): Readonly<Record<string, string>> {
  const numbers = Array.from({ length: count }, (_, index) => index + 1)
  const node = (id: number) =>
    `id: ${id}\naddresses:\n  lan: { port: nic0, address: 192.0.2.${10 + id}/24, gateway: 192.0.2.1 }\n`
  return {
    'lab.yaml': 'name: bed\nplatform: proxmox\ndebian: 13\npackages: install\nmanagement: { network: lan }\n',
    'networks.yaml': 'lan: { carrier: physical, subnets: [192.0.2.0/24], bridge: vmbr0 }\n',
    ...Object.fromEntries(numbers.map((id) => [`nodes/pve${id}.yaml`, node(id)])),
  }
}

/** `files` maps paths in the lab to contents. */
export function writeLab(lab: string, files: Readonly<Record<string, string>>): void {
  for (const [path, text] of Object.entries(files)) {
    mkdirSync(dirname(join(lab, path)), { recursive: true })
    writeFileSync(join(lab, path), text)
  }
}
