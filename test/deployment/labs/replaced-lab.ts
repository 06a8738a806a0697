/**
 * A three-node cluster that has permanently lost pve2, which had guests. A freshly installed server with a different
 * address replaces it.
 */
import { execFileSync } from 'node:child_process'
import { mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { renderers } from '../../../renderers/index.ts'
import type { LabRendering } from '../../../scripts/lib/bundle/rendering.ts'
import {
  planNodeReplacement,
  prepareNodeReplacement,
  type ReplacementPlan,
  type ReplacementRequest,
} from '../../../scripts/lib/procedures/replace-node.ts'
import type { DeployEvent } from '../../../scripts/lib/hosts/event.ts'
import type { OperationRecord } from '../../../scripts/lib/hosts/operations/operation.ts'
import type { DeployOutcome } from '../../../scripts/lib/engine/outcome.ts'
import type { SshHostConnector } from '../../../scripts/lib/ssh/remote.ts'
import { createMemoryFolder } from '../../memory-folder.ts'
import { startTestBench, startDeployedBench, type TestBench } from '../bench.ts'
import { freshClusterNodes } from './fresh-cluster.ts'
import { renderInitLab } from './new-lab.ts'
import { removeHostFolders } from '../remove-hosts.ts'

export interface NodeReplacementLab {
  readonly bench: TestBench
  /** The lab with the new server's address. */
  readonly target: LabRendering
  close(): Promise<void>
}

const guests = {
  'lxc/110.conf': 'arch: amd64\nhostname: wiki\nrootfs: local-lvm:vm-110-disk-0,size=8G\n',
  'lxc/111.conf': 'arch: amd64\nhostname: dns\nrootfs: tank:subvol-111-disk-0,size=8G\n',
  'qemu-server/120.conf': 'name: db\nscsi0: nas:120/vm-120-disk-0.qcow2,size=32G\n',
}
const shared = {
  'storage.cfg':
    'lvmthin: local-lvm\n\tvgname pve\n\tthinpool data\n\nzfspool: tank\n\tpool tank\n\nnfs: nas\n\tserver 10.9.0.9\n\texport /srv\n\n',
  'replication.cfg': 'local: 111-0\n\ttarget pve3\n\tsource pve2\n\n',
}
const backup = 'nas:backup/vzdump-lxc-110-2026_12_01-02_30_00.tar.zst'

type LabEdit = NonNullable<Parameters<typeof renderInitLab>[1]>

const unchanged: LabEdit = (files) => files
const survivorsFolders = new Map<LabEdit, Promise<string>>()

/** Returns a folder with the two surviving nodes, as they were when all nodes were powered off. */
async function prepareSurvivors(pace: number, edit: LabEdit): Promise<string> {
  const folder = createMemoryFolder('quorate-replaced-')
  process.once('exit', () => removeHostFolders(folder))
  const bench = await startDeployedBench(await renderInitLab(freshClusterNodes, edit), pace, renderers, {
    proxmox: 'as-installed',
  })
  const write = (path: string, text: string) => {
    const file = join(bench.lab.folder('pve1'), 'etc/pve', path)
    mkdirSync(dirname(file), { recursive: true })
    writeFileSync(file, text)
  }
  for (const [path, text] of Object.entries(guests)) write(`nodes/pve2/${path}`, text)
  for (const [path, text] of Object.entries(shared)) write(path, text)
  await bench.lab.node('pve2').kill()
  await bench.lab.clock.sleep(20_000)
  const top = dirname(bench.lab.folder('pve1'))
  await bench.lab.close()
  execFileSync('cp', ['-a', `${top}/.`, folder])
  removeHostFolders(join(folder, 'pve2'))
  await bench.close()
  return folder
}

/** `address` is the new server's address, with its prefix length. */
export async function startNodeReplacementLab(
  pace: number,
  address = '203.0.113.77/24',
  edit = unchanged,
): Promise<NodeReplacementLab> {
  const target = await renderInitLab(freshClusterNodes, (files) =>
    Object.fromEntries(
      Object.entries(edit(files)).map(([path, text]) => [path, text.replaceAll('203.0.113.12/24', address)]),
    ),
  )
  const bench = await startTestBench(target, pace, renderers, {
    proxmox: 'as-installed',
    copyFrom: await survivorsFolders.getOrInsertComputed(edit, () => prepareSurvivors(pace, edit)),
  })
  const api = (path: string, value: unknown) => {
    const file = join(bench.lab.folder('pve1'), `run/sim/api/nodes/pve1/storage${path}.json`)
    mkdirSync(dirname(file), { recursive: true })
    writeFileSync(file, JSON.stringify(value))
  }
  api('', [{ storage: 'nas', shared: 1, content: 'backup' }])
  api('/nas/content/110', [
    { volid: `${backup}.old`, ctime: 1 },
    { volid: backup, ctime: 2 },
  ])
  return { bench, target, close: () => bench.close() }
}

let runs = 0

/** Runs the part of `quorate replace` that precedes the deployment. */
export async function runReplacePreparation(
  { bench, target }: NodeReplacementLab,
  more: Partial<ReplacementRequest> = {},
): Promise<ReplacementPlan & { readonly operations: readonly OperationRecord[] }> {
  const request = {
    node: 'pve2',
    isOldServerOff: true,
    apply: true,
    without: [],
    target,
    renderers,
    connect: bench.connect,
    clock: bench.lab.clock,
    report: (event: DeployEvent) => void bench.events.push(event),
    owner: 'test',
    run: 'quorate replace',
    token: `r${(runs += 1)}`,
    ...more,
  }
  const found = await planNodeReplacement(request)
  return { ...found, operations: request.apply ? await prepareNodeReplacement(request, found) : [] }
}

/** Runs all of `quorate replace`. */
export async function runNodeReplacement(
  lab: NodeReplacementLab,
  connect: SshHostConnector = lab.bench.connect,
): Promise<DeployOutcome> {
  const { without, replacedKeyIds } = await runReplacePreparation(lab, { connect })
  return await lab.bench.deploy(lab.target, { without, acceptKey: replacedKeyIds, connect })
}

/**
 * Simulates that the old server is still running, with corosync stopped, at the address that the cluster knows. Returns
 * a function that powers it off.
 */
export function reviveOldNode({ bench }: NodeReplacementLab): () => void {
  const pve = join(bench.lab.folder('pve1'), 'etc/pve')
  const address = /name: pve2\n[^}]*ring0_addr: (\S+)/.exec(readFileSync(join(pve, 'corosync.conf'), 'utf8'))?.[1]
  const [, ...key] = readFileSync(join(pve, 'nodes/pve2/ssh_known_hosts'), 'utf8').split(' ')
  const folder = join(dirname(bench.lab.folder('pve1')), 'old')
  const files = {
    'run/sim/host': 'pve2\n',
    'run/sim/kind': 'node\n',
    'run/sim/ip/eno9': `inet ${address}/24\n`,
    'run/sim/public': `eno9 ${address}/24\n`,
    'etc/ssh/ssh_host_rsa_key.pub': `${key.join(' ')}\n`,
    'run/sim/on': '',
  }
  for (const [path, text] of Object.entries(files)) {
    mkdirSync(dirname(join(folder, path)), { recursive: true })
    writeFileSync(join(folder, path), text)
  }
  return () => rmSync(folder, { recursive: true })
}
