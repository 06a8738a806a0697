/**
 * Runs enclosed, as a program: deploys a lab on Proxmox VE nodes, then edits below /etc/pve what the web interface edits there, between two
 * rollouts; prints a JSON document with what became of it.
 */
import type { Rendering } from '../../../../scripts/lib/bundle/rendering.ts'
import type { Edit as HostEdit } from '../../../../scripts/lib/deployment/state/edits.ts'
import { ownStage } from './own-stage.ts'

export interface Found {
  /** How the deployments ended: with what others had added, with an entry of ours that somebody had edited, and once that was as before. */
  readonly exits: readonly (number | null)[]
  /** What the refused one showed. */
  readonly shown: readonly Pick<HostEdit, 'host' | 'path' | 'hunks'>[]
  /** The files on the last node, by name, after each of the deployments. */
  readonly files: readonly Readonly<Record<string, string>>[]
}

const guest = '/etc/pve/nodes/pve1/qemu-server/201.conf'
const paths = ['/etc/pve/storage.cfg', '/etc/pve/user.cfg', '/etc/pve/datacenter.cfg', guest]

const { context, base, changed, sideOf } = await ownStage()
const { twin, nodes, guests } = context
const [one = '', other = '', last = ''] = nodes
await twin.startNodes(nodes)
const first = await run(base, true)
if (first?.exit !== 0) throw new Error(JSON.stringify(first?.failure))

// A guest is made, a storage and a user are added, each at another node.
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
const afterwards = await files()

// Somebody changes an entry that is ours.
const storage = '/etc/pve/storage.cfg'
const ours = await read(one, storage)
await write(one, storage, ours.replace('path /var/lib/vz', 'path /srv/vz'))
const next = await changed([['services/proxmox.yaml', '[iso, backup]', '[iso]']])
const refused = await run(next, false)
const untouched = await files()
await write(one, storage, ours)
const resumed = await run(next, false)
const found: Found = {
  exits: [survived, refused, resumed].map((outcome) => outcome?.exit ?? null),
  shown: (refused?.edits ?? []).map(({ host, path, hunks }) => ({ host, path, hunks })),
  files: [afterwards, untouched, await files()],
}
await twin.close()
process.stdout.write(JSON.stringify(found), () => process.exit(0))

async function run(target: Rendering, adopt: boolean) {
  return context.deploy(sideOf(target), { former: base, adopt, without: guests }, context.event).outcome
}

async function files(): Promise<Readonly<Record<string, string>>> {
  const texts = await Promise.all(paths.map(async (path) => [path, await read(last, path)] as const))
  return Object.fromEntries(texts)
}

async function read(host: string, path: string): Promise<string> {
  return (await must(host, ['cat', path])).stdout
}

/** As Proxmox VE does it: a new file takes the old one's place. */
async function write(host: string, path: string, text: string): Promise<void> {
  const lines = 'mkdir -p "$(dirname "$1")" && cat >"$1.tmp.1" && mv "$1.tmp.1" "$1"'
  await must(host, ['/bin/sh', '-c', lines, 'sh', path], text)
}

async function append(host: string, path: string, text: string): Promise<void> {
  await write(host, path, (await read(host, path)) + text)
}

async function must(host: string, argv: readonly string[], input?: string) {
  const answer = await twin.machine(host).exec(argv, input)
  if (answer.exit !== 0) throw new Error(`${host}: ${argv.join(' ')}: ${answer.stderr}`)
  return answer
}
