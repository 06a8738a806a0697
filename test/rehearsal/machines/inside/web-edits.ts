/**
 * A program for `runTwinProgram`. Deploys a lab on Proxmox VE nodes and, between rollouts, edits files below /etc/pve
 * as the web interface does. Prints the results as JSON.
 */
import type { LabRendering } from '../../../../scripts/lib/bundle/rendering.ts'
import type { ManualFileEditDiff as HostEdit } from '../../../../scripts/lib/hosts/state/manual-edits.ts'
import { openTestTwin } from './test-twin.ts'

export interface WebEditsResult {
  /**
   * The exit codes of the deployments: after entries were added by hand, after a managed entry was edited, and after
   * that edit was undone.
   */
  readonly exits: readonly (number | null)[]
  /** The edits that the refused deployment reported. */
  readonly shown: readonly Pick<HostEdit, 'host' | 'path' | 'hunks'>[]
  /** The files on the last node after each deployment, by path. */
  readonly files: readonly Readonly<Record<string, string>>[]
}

const guest = '/etc/pve/nodes/pve1/qemu-server/201.conf'
const paths = ['/etc/pve/storage.cfg', '/etc/pve/user.cfg', '/etc/pve/datacenter.cfg', guest]

const { context, base, changed, sideOf } = await openTestTwin()
const { twin, nodes, guests } = context
const [one = '', other = '', last = ''] = nodes
await twin.startNodes(nodes)
const first = await run(base, true)
if (first?.exit !== 0) throw new Error(JSON.stringify(first?.failure))

// Creates a guest, and adds a storage and a user, each on a different node.
await write(one, guest, 'cores: 2\nname: desk1\nscsi0: local:201/vm-201-disk-0.qcow2,size=32G\n')
await append(
  last,
  '/etc/pve/storage.cfg',
  'nfs: byhand\n\texport /srv/more\n\tpath /mnt/pve/byhand\n\tserver 10.7.0.99\n\tcontent images\n\n',
)
await append(other, '/etc/pve/user.cfg', 'user:eva@pve:1:0:Eva::eva@example.com:::\n')
const later = await changed([
  ['services/proxmox.yaml', 'keyboard: de', 'keyboard: fr'],
  ['services/proxmox.yaml', '[iso, backup]', '[iso, backup, vztmpl]'],
  ['services/proxmox.yaml', 'display: spice', 'display: spice, audio: true'],
  ['services/proxmox.yaml', 'They mend it', 'They mend it all'],
])
const survived = await run(later, false)
const afterwards = await readFiles()

// Edits an entry that quorate manages.
const storage = '/etc/pve/storage.cfg'
const original = await read(one, storage)
await write(one, storage, original.replace('path /var/lib/vz', 'path /srv/vz'))
const next = await changed([['services/proxmox.yaml', '[iso, backup]', '[iso]']])
const refused = await run(next, false)
const untouched = await readFiles()
await write(one, storage, original)
const resumed = await run(next, false)
const result: WebEditsResult = {
  exits: [survived, refused, resumed].map((outcome) => outcome?.exit ?? null),
  shown: (refused?.edits ?? []).map(({ host, path, hunks }) => ({ host, path, hunks })),
  files: [afterwards, untouched, await readFiles()],
}
await twin.close()
process.stdout.write(JSON.stringify(result), () => process.exit(0))

async function run(target: LabRendering, adopt: boolean) {
  return context.deploy(sideOf(target), { previous: base, adopt, without: guests }, context.reportEvent).outcome
}

async function readFiles(): Promise<Readonly<Record<string, string>>> {
  const texts = await Promise.all(paths.map(async (path) => [path, await read(last, path)] as const))
  return Object.fromEntries(texts)
}

async function read(host: string, path: string): Promise<string> {
  return (await execOrThrow(host, ['cat', path])).stdout
}

/** Replaces the file by a rename, as Proxmox VE does. */
async function write(host: string, path: string, text: string): Promise<void> {
  const lines = 'mkdir -p "$(dirname "$1")" && cat >"$1.tmp.1" && mv "$1.tmp.1" "$1"'
  await execOrThrow(host, ['/bin/sh', '-c', lines, 'sh', path], text)
}

async function append(host: string, path: string, text: string): Promise<void> {
  await write(host, path, (await read(host, path)) + text)
}

async function execOrThrow(host: string, argv: readonly string[], input?: string) {
  const executed = await twin.machine(host).exec(argv, input)
  if (executed.exit !== 0) throw new Error(`${host}: ${argv.join(' ')}: ${executed.stderr}`)
  return executed
}
