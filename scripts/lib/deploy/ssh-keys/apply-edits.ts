/** Makes the planned edits to the hosts' key files. It can be repeated after an interruption at any point. */
import pLimit from 'p-limit'
import { unique } from '../../../../renderers/shared/collections.ts'
import { failed, reasonOf } from '../../failure.ts'
import { editKeyFiles, readKeyFiles, type KeyLine } from '../../hosts/client/key-files.ts'
import type { Session } from '../../hosts/session.ts'
import { maxConcurrentHosts } from '../../hosts/state/survey.ts'
import { mapConcurrently } from '../../map-concurrently.ts'
import { writeCloudInitKeys } from '../../proxmox/guests/cloud-init-keys.ts'
import { isSharedLine, type HostEdits } from './plan-edits.ts'
import { cloudInitPath } from './survey.ts'

const isSameLine = (a: KeyLine, b: KeyLine): boolean => a.user === b.user && a.path === b.path && a.line === b.line

/** Returns the error of each host whose edits have failed. The other hosts still get theirs. */
export async function applyKeyEdits(session: Session, all: readonly HostEdits[]): Promise<Map<string, string>> {
  const errors = new Map<string, string>()
  const attempt = async (edits: HostEdits, work: (edits: HostEdits) => Promise<void>) => {
    const { name } = edits.survey.host
    if (!errors.has(name)) await work(edits).catch((error: unknown) => void errors.set(name, reasonOf(error)))
  }

  // The nodes of a cluster take turns. Each has saved or copied a shared line before any of them removes it.
  const editTogether = async (hosts: readonly HostEdits[]) => {
    for (const edits of hosts) await attempt(edits, (each) => editOwnFiles(session, each))
    const lacksCopy = hosts.find(({ survey, add }) => add.length > 0 && errors.has(survey.host.name))
    for (const edits of hosts) {
      const { name } = edits.survey.host
      if (lacksCopy === undefined || errors.has(name)) await attempt(edits, removeSharedLines)
      else errors.set(name, `the cluster's key file was not changed, because ${lacksCopy.survey.host.name} needs it`)
    }
    for (const edits of hosts) await attempt(edits, verifyRemoval)
  }

  const limit = pLimit(maxConcurrentHosts)
  const groups = Map.groupBy(all, ({ survey }) => (survey.cluster === null ? survey.host : survey.cluster))
  await mapConcurrently([...groups.values()], (hosts) => limit(editTogether, hosts))
  return errors
}

async function editOwnFiles(session: Session, { survey, remove, restore, add }: HostEdits): Promise<void> {
  const { shell, saved, guest, files } = survey
  const unsaved = remove.filter((line) => !saved.some((other) => isSameLine(line, other)))
  const allSaved = [...saved, ...unsaved]
  await editKeyFiles(shell, {
    ...(unsaved.length > 0 && { saved: allSaved }),
    add: [...add, ...restore.flatMap(({ to }) => to ?? [])],
    remove: remove.filter((line) => line.path !== cloudInitPath && !isSharedLine(survey, line)),
  })

  const restored = restore.map((each) => each.saved)
  if (restored.length > 0) await editKeyFiles(shell, { saved: allSaved.filter((line) => !restored.includes(line)) })

  const inConfig = remove.filter(({ path }) => path === cloudInitPath).map(({ line }) => line)
  if (guest === undefined || inConfig.length === 0) return
  const lines = files.find(({ path }) => path === cloudInitPath)?.lines ?? []
  const remaining = lines.filter((line) => !inConfig.includes(line))
  await writeCloudInitKeys(session, guest, remaining)
}

async function removeSharedLines({ survey, remove }: HostEdits): Promise<void> {
  await editKeyFiles(survey.shell, { remove: remove.filter((line) => isSharedLine(survey, line)) })
}

/** Proxmox VE rewrites the shared file without a lock, as when a node boots. */
async function verifyRemoval({ survey, remove }: HostEdits): Promise<void> {
  if (remove.length === 0) return
  const { files } = await readKeyFiles(survey.shell, unique(remove.map(({ user }) => user)))
  const file = files.find(({ user, path, lines }) =>
    lines.some((line) => remove.some((removed) => isSameLine(removed, { user, path, line }))),
  )
  if (file === undefined) return
  const what = `${file.path} still has the key after it was removed`
  throw failed('task-failed', survey.host.name, { what, now: 'the key still works', next: 'deploy again' })
}
