/** Compares the text and the JSON of `restore` and `rebuild` with what has changed on simulated hosts. */
import { existsSync, readdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { isDeepStrictEqual } from 'node:util'
import * as assert from 'uvu/assert'
import type { GuestRestoreOutcome } from '../../../scripts/lib/deploy/restore/restore-guests.ts'
import type { RecoveryOutcome } from '../../../scripts/lib/procedures/restore/recovery.ts'
import { formatRecoveryOutcome } from '../../../scripts/lib/review/text/recovery-text.ts'

/** The content of each file, by its path below the folder of all hosts. */
type Files = ReadonlyMap<string, string>
type GuestState = ReturnType<typeof readGuest>

/** Whether the operation has had its effect on the guest, or a string that says why this file does not compare it. */
type RecoveryObservation = ((before: GuestState, after: GuestState) => boolean) | string

const bookkeeping = 'neither the text nor the JSON lists it'

export const recoveryObservations: Readonly<Record<string, RecoveryObservation>> = {
  'protect-backup': (before, after) => after.protectedBackups > before.protectedBackups,
  'remove-partial-restore': (before, after) =>
    (before.isPartial && !isDeepStrictEqual(before.config, after.config)) ||
    before.volumes.some((volume) => !after.volumes.includes(volume)),
  'restore-guest': (before, after) => !before.exists && after.exists,
  'restore-references': (before, after) => before.isDestroyed && !after.isDestroyed,
  'start-restored-guest': (before, after) => after.isReleased && (!before.isReleased || !before.exists),

  'restore-node-files': 'compareNodeFiles does, because it concerns no guest',
  'rename-replicas': 'replicas.test.ts does, because simulated hosts have no ZFS',
  'complete-restored-config': bookkeeping,
  'move-restored-disks': bookkeeping,
  'record-lost-guest': bookkeeping,
}

/** Call before the command. Call the result afterwards. */
export function watchRecovery(root: string) {
  const before = readHosts(root)
  return (outcome: RecoveryOutcome, { apply }: { readonly apply: boolean }): void => {
    const after = readHosts(root)
    const format = (part: Partial<RecoveryOutcome>) =>
      formatRecoveryOutcome({ ...outcome, guests: [], ...part }, { command: 'restore', apply, now: 0 })
    if (!apply) {
      assert.equal([...after], [...before], 'the dry run has changed the hosts')
      return assert.ok(
        outcome.guests.every(({ operations }) => operations.every((each) => each.outcome === 'not-started')),
      )
    }

    compareNodeFiles(outcome.nodeFiles ?? [], before, after, format({}))
    // The deployment creates an empty guest.
    for (const guest of outcome.guests.filter((each) => each.outcome !== 'empty')) {
      const text = format({ guests: [guest] })
      compareOperations(guest, readGuest(before, guest.vmid), readGuest(after, guest.vmid), text)
      compareData(guest, after)
    }
  }
}

function compareOperations(guest: GuestRestoreOutcome, before: GuestState, after: GuestState, text: string): void {
  const note = `${text}\nbefore: ${JSON.stringify(before)}\nafter: ${JSON.stringify(after)}`
  const findLine = (label: string) => new RegExp(`^ {2}${label} .*`, 'm').exec(text)?.[0] ?? ''
  for (const { kind, title, outcome } of guest.operations) {
    assert.type(recoveryObservations[kind], 'function', `recovery.ts has no observation for ${kind}`)
    assert.is(findLine('done').includes(title), outcome === 'done', note)
    assert.is(findLine('failed').includes(title), outcome === 'failed' && guest.failure === null, note)
    if (kind === 'start-restored-guest' && outcome === 'done')
      assert.is(title.startsWith('started'), !before.isRunning && after.isRunning, note)
  }

  for (const [kind, hasEffect] of Object.entries(recoveryObservations)) {
    const outcome = guest.operations.find((each) => each.kind === kind)?.outcome
    // A failure that ends the restore may come at any point.
    if (typeof hasEffect === 'string' || (outcome === 'failed' && guest.failure !== null)) continue
    assert.is(outcome === 'done', hasEffect(before, after), `${kind} is ${outcome ?? 'not listed'}:${note}`)
  }
  if (guest.outcome === 'restored' || guest.outcome === 'already-restored') assert.ok(after.exists, note)
  if (guest.outcome === 'incomplete') assert.ok(after.exists && !after.isRunning, note)
}

/** The disks must have the data of the backup that the report names. */
function compareData({ backup, operations, vmid }: GuestRestoreOutcome, files: Files): void {
  if (!operations.some(({ kind, outcome }) => kind === 'restore-guest' && outcome === 'done')) return
  const file = `/run/backups/${backup?.volume.replace(':backup/', '.')}`
  const [, archive] = [...files].find(([path]) => path.endsWith(file)) ?? []
  assert.ok(archive, `${file} does not exist`)

  const { volumes } = readGuest(files, vmid)
  for (const [, key, data = ''] of archive.matchAll(/^#volume (\S+) (.*)/gm))
    assert.ok(data.includes('cloudinit') || volumes.some((volume) => volume.includes(data)), `${key} lacks "${data}"`)
}

function compareNodeFiles(lines: readonly string[], before: Files, after: Files, text: string): void {
  for (const line of lines) assert.match(text, line)
  const named = lines.flatMap((line) =>
    (line.match(/(?<= )\/[^\s,]+/g) ?? []).map((path) => `${line.split(':')[0]}${path}`),
  )
  for (const path of named) assert.ok(!before.has(path) && after.has(path), `${path} is not new`)

  // No deployment of these labs writes such a file.
  const added = [...after.keys()].filter(
    (path) => /^pve1\/.*\/(?:mapping\/|cluster\.fw|hook)/.test(path) && !before.has(path),
  )
  for (const path of added) assert.match(text, path.slice('pve1'.length))
}

const folders = [
  ...['volumes', 'protected', 'backups', 'guests'].map((name) => `run/${name}`),
  ...['quorate/recovery', 'quorate/destroyed', 'priv/storage', 'mapping', 'firewall'].map((name) => `etc/pve/${name}`),
  'var/lib/vz/snippets',
]

function readHosts(root: string): Files {
  const list = (folder: string) =>
    existsSync(join(root, folder)) ? readdirSync(join(root, folder), { withFileTypes: true }) : []
  const nodes = list('pve1/etc/pve/nodes').map(({ name }) => name)
  const configs = nodes.flatMap((node) => ['lxc', 'qemu-server'].map((type) => `pve1/etc/pve/nodes/${node}/${type}`))
  const hosts = list('').flatMap(({ name }) => (name.startsWith('pve') ? [name] : []))

  const files = new Map<string, string>()
  for (const folder of [...configs, ...hosts.flatMap((host) => folders.map((each) => `${host}/${each}`))])
    for (const { name } of list(folder).filter((entry) => entry.isFile()))
      files.set(`${folder}/${name}`, readFileSync(join(root, folder, name), 'latin1'))
  return files
}

function readGuest(files: Files, vmid: number) {
  const find = (pattern: string) => [...files].filter(([path]) => new RegExp(pattern).test(path))
  const readOne = (pattern: string) => find(pattern)[0]?.[1] ?? ''
  const config = find(`/${vmid}\\.conf$`)[0]?.[1]
  const isPartial = config !== undefined && !/^(?:host)?name: /m.test(config)
  return {
    config,
    isPartial,
    exists: config !== undefined && !isPartial,
    isRunning: find(`/run/guests/${vmid}$`).length > 0,
    volumes: find(`/run/volumes/.*-${vmid}-`).map(([, data]) => data),
    protectedBackups: find(`/run/protected/.*-${vmid}-`).length,
    isDestroyed: readOne(`^pve1/.*/destroyed/${vmid}$`).includes('"state":"destroyed"'),
    isReleased: /"state":"(?:started|done)"/.test(readOne(`^pve1/.*/recovery/${vmid}$`)),
  }
}
