/** Finds in git the guests that the lab has had, and whether they were destroyed. */
import type { Lab } from '../../../../renderers/renderer.ts'
import { asMap } from '../../../../renderers/shared/collections.ts'
import { parseIpAddress } from '../../../../renderers/shared/network/subnet.ts'
import { parseYaml } from '../../definition/yaml/parse-yaml.ts'
import { openGitRepository } from './git.ts'

interface DeletedGuest {
  readonly name: string
  readonly vmid: number
  readonly isDestroyed: boolean
  readonly finalBackup: boolean
}

/**
 * Returns `before` as if it still had the files of the destroyed guests whose VMIDs `after` uses again, so that the review
 * knows of their backups. `folder` is the lab. Runs git only if a guest is added.
 */
export async function addEarlierDestructions(folder: string, before: Lab, after: Lab): Promise<Lab> {
  const known = { ...before.hosts, ...before.guestsToDestroy }
  const added = Object.values(after.hosts).filter(({ name, guest }) => guest !== null && !Object.hasOwn(known, name))
  if (added.length === 0 || Object.keys(before.hosts).length === 0) return before

  const guestsToDestroy = { ...before.guestsToDestroy }
  for (const { name, vmid, finalBackup } of await listDeletedDestructions(folder)) {
    const host = added.find(({ guest }) => guest?.vmid === vmid)
    if (host?.guest != null && !Object.hasOwn(known, name))
      guestsToDestroy[name] = { host: { ...host, name, guest: host.guest }, finalBackup }
  }
  return Object.keys(guestsToDestroy).length === 0 ? before : { ...before, guestsToDestroy }
}

/** Every VMID that a guest's file has had in a commit. That guest may still exist, or a revert may bring it back. */
export async function listEarlierVmids(folder: string): Promise<readonly number[]> {
  const lines = await readEarlierGuestLines(folder)
  return [...lines.matchAll(/\bvmid["']?\s*:\s*(\d+)/g)].map(([, vmid]) => Number(vmid))
}

/** The same for addresses. */
export async function listEarlierAddresses(folder: string): Promise<readonly string[]> {
  const words = (await readEarlierGuestLines(folder)).match(/[\w.:]+/g) ?? []
  return words.flatMap((word) => parseIpAddress(word)?.ip ?? [])
}

async function readEarlierGuestLines(folder: string): Promise<string> {
  const git = await openGitRepository(folder)
  return git === null || (await git.head()) === null ? '' : await git.addedLines('guests')
}

/** By VMID, the names of the guests whose files were deleted without "destroy". They may still exist. */
export async function findAbandonedGuests(folder: string): Promise<ReadonlyMap<number, string>> {
  const newest = new Map((await listDeletedGuests(folder)).toReversed().map((guest) => [guest.vmid, guest]))
  return new Map([...newest].flatMap(([vmid, { name, isDestroyed }]) => (isDestroyed ? [] : [[vmid, name]])))
}

async function listDeletedDestructions(folder: string): Promise<readonly DeletedGuest[]> {
  return (await listDeletedGuests(folder)).filter(({ isDestroyed }) => isDestroyed)
}

/** Sorted newest first. */
async function listDeletedGuests(folder: string): Promise<readonly DeletedGuest[]> {
  const git = await openGitRepository(folder)
  if (git === null || (await git.head()) === null) return []

  return [...collectDeletedFiles(await git.addedAndDeletedFiles('guests'))].flatMap(([name, text]) => {
    const { destroy, vmid, finalBackup } = asMap(parseYaml(text).value)
    if (typeof vmid !== 'number') return []
    return { name, vmid, isDestroyed: destroy === name, finalBackup: finalBackup !== false }
  })
}

/** By guest, the text that its file had when it was last deleted. `patches` are sorted newest first. */
function collectDeletedFiles(patches: readonly string[]): ReadonlyMap<string, string> {
  const texts = new Map<string, string>()
  for (const file of patches.flatMap((patch) => patch.split(/^diff --git /m))) {
    const [, name, lines = ''] = /^.*\/([^/]+)\.yaml\ndeleted file[^]*?\n@@.*\n([^]*)/.exec(file) ?? []
    if (name !== undefined && !texts.has(name)) texts.set(name, (lines.match(/(?<=^-).*/gm) ?? []).join('\n'))
  }
  return texts
}
