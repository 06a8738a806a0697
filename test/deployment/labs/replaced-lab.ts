/** Three servers that are one cluster. pve2 had guests, and is gone for good; a new server with another address stands in its place, as the installer leaves it. */
import { execFileSync } from 'node:child_process'
import { mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { renderers } from '../../../renderers/index.ts'
import type { Rendering } from '../../../scripts/lib/bundle/rendering.ts'
import { findWay, makeWay, type Replaced, type ReplaceRequest } from '../../../scripts/lib/deployment/replace.ts'
import type { Event } from '../../../scripts/lib/deployment/event.ts'
import type { Outcome } from '../../../scripts/lib/deployment/outcome.ts'
import type { Connect } from '../../../scripts/lib/deployment/ssh/remote.ts'
import { memoryFolder } from '../../memory-folder.ts'
import { startBench, startDeployed, type Bench } from '../bench.ts'
import { nodes } from './fresh-cluster.ts'
import { newLab } from './new-lab.ts'
import { removeHosts } from '../remove-hosts.ts'

export interface ReplacedLab {
  readonly bench: Bench
  /** With the new server's address. */
  readonly target: Rendering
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

let dead: Promise<string> | null = null

/** The folders of the two that are left, as they were when the power of all was cut. */
async function afterDeath(pace: number): Promise<string> {
  const folder = memoryFolder('quorate-replaced-')
  process.once('exit', () => removeHosts(folder))
  const bench = await startDeployed(await newLab(nodes), pace, renderers, { proxmox: 'as-installed' })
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
  removeHosts(join(folder, 'pve2'))
  await bench.close()
  return folder
}

/** `address`: of the new server, with its prefix. */
export async function startReplaced(pace: number, address = '203.0.113.77/24'): Promise<ReplacedLab> {
  const target = await newLab(nodes, (files) =>
    Object.fromEntries(
      Object.entries(files).map(([path, text]) => [path, text.replaceAll('203.0.113.12/24', address)]),
    ),
  )
  const bench = await startBench(target, pace, renderers, {
    proxmox: 'as-installed',
    like: await (dead ??= afterDeath(pace)),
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

/** What quorate replace does before it deploys. */
export async function wayMade({ bench, target }: ReplacedLab, more: Partial<ReplaceRequest> = {}): Promise<Replaced> {
  const request = {
    node: 'pve2',
    isOff: true,
    apply: true,
    without: [],
    target,
    renderers,
    connect: bench.connect,
    clock: bench.lab.clock,
    report: (event: Event) => void bench.events.push(event),
    owner: 'test',
    run: 'quorate replace',
    token: `r${(runs += 1)}`,
    ...more,
  }
  const found = await findWay(request)
  if (request.apply) await makeWay(request, found)
  return found
}

/** All that quorate replace does. */
export async function replaced(lab: ReplacedLab, connect: Connect = lab.bench.connect): Promise<Outcome> {
  const { without, otherKeys } = await wayMade(lab, { connect })
  return await lab.bench.deploy(lab.target, { without, acceptKey: otherKeys, connect })
}

/** The dead server is none: it runs, with its corosync stopped, and is reached where the cluster knows it. Returns how it is switched off. */
export function revived({ bench }: ReplacedLab): () => void {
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
