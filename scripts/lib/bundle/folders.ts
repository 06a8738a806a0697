/** The folders that the parts of a host describe or need, and which part creates which. Pure. */
import { isInsideFolder } from '../../../renderers/shared/guests/nested-mounts.ts'
import { isCustomPart, type ManagedFolder } from '../../../renderers/shared/model/part.ts'
import type { HostConfigBundle, LabRendering, PartManifest } from './rendering.ts'

export interface PartFolder extends ManagedFolder {
  readonly part: PartManifest
  /** The start of the path in which symbolic links are followed, because no container can have planted them. */
  readonly base: string
}

export function listPartFolders(part: PartManifest): readonly PartFolder[] {
  const project = part.application?.path
  return (part.needs.folders ?? []).map((folder) => {
    const isInProject = project !== undefined && (folder.path === project || isInsideFolder(folder.path, project))
    const base = isInProject ? project : (/^\/[^/]+(?=\/)/.exec(folder.path)?.[0] ?? '/')
    return { ...folder, part, base }
  })
}

export function listHostFolders(bundle: HostConfigBundle | null | undefined): readonly PartFolder[] {
  return bundle?.parts.flatMap(listPartFolders) ?? []
}

/**
 * Whether an existing folder gets the entry's owner and mode. That happens only once, because programs such as
 * PostgreSQL change those of their data folders.
 */
export function setsAccess(
  { path, owner, mode }: ManagedFolder,
  deployed: HostConfigBundle | null | undefined,
): boolean {
  if (owner === undefined && mode === undefined) return false
  return !listHostFolders(deployed).some((old) => old.path === path && old.owner === owner && old.mode === mode)
}

/** Whether the folder exists after the part's step, because the part describes it or has a file below it. */
export function providesFolder({ needs, files, application }: PartManifest, folder: string): boolean {
  const isBelow = (path: string | undefined) => path !== undefined && `${path}/`.startsWith(`${folder}/`)
  return (
    needs.folders?.some(({ path }) => path === folder) === true ||
    isBelow(application?.path) ||
    files.some(({ path }) => isInsideFolder(path, folder))
  )
}

export function parentFolder({ path }: ManagedFolder): string {
  return path.slice(0, path.lastIndexOf('/')) || '/'
}

/** A missing parent may mean that a disk is not mounted, except on rehearsal hosts and for Debian's standard folders. */
export function mayCreateParents(folder: PartFolder, { isRehearsal }: LabRendering): boolean {
  const parent = parentFolder(folder)
  return isRehearsal === true || isStandardFolder(parent) || providesFolder(folder.part, parent)
}

/** Whether the user has chosen the part's paths. */
export function hasOwnPaths({ id, application }: PartManifest): boolean {
  return isCustomPart(id) || application !== undefined
}

/** Every Debian host has these. */
export function isStandardFolder(path: string): boolean {
  return /^\/(?:|etc|home|media|mnt|opt|root|srv|usr(?:\/local)?(?:\/(?:bin|lib|sbin|share))?|var(?:\/(?:backups|cache|lib|local|log|opt|spool))?)$/.test(
    path,
  )
}
