/** The folder with the copies of nodes: their names tell of whom and from when they are. */
import { mkdir, open, readdir, rename, rm } from 'node:fs/promises'
import { join } from 'node:path'
import { FailureError } from '../../failure.ts'

export interface KeptFile {
  readonly node: string
  /** Milliseconds since 1970. */
  readonly at: number
  readonly name: string
}

const form = /^([A-Za-z0-9-]+)\.(\d{4})(\d\d)(\d\d)T(\d\d)(\d\d)(\d\d)Z\.tar\.gz\.age$/

/** The newest first. Whatever else is in the folder is somebody else's. Throws a FailureError where there can be no such folder. */
export async function keptFiles(folder: string): Promise<readonly KeptFile[]> {
  const names = await tried(folder, 2, async () => {
    await mkdir(folder, { recursive: true, mode: 0o700 })
    return await readdir(folder)
  })
  const files = names.flatMap((name) => {
    const [, node, year, month, day, hour, minute, second] = form.exec(name) ?? []
    const at = Date.parse(`${year}-${month}-${day}T${hour}:${minute}:${second}Z`)
    return node === undefined || Number.isNaN(at) ? [] : [{ node, at, name }]
  })
  return files.toSorted((a, b) => b.at - a.at || (a.name < b.name ? -1 : 1))
}

/** Writes a copy whole or not at all; only then the oldest go that are more than `copies`. Gives its name. Throws a FailureError where it cannot be written. */
export async function keepFile(
  folder: string,
  node: string,
  at: number,
  bytes: Uint8Array,
  copies: number,
): Promise<string> {
  const name = `${node}.${new Date(at).toISOString().replaceAll(/[-:]|\.\d+/g, '')}.tar.gz.age`
  const part = join(folder, `.${name}.part`)
  await tried(folder, 4, async () => {
    try {
      const file = await open(part, 'w', 0o600)
      try {
        await file.writeFile(bytes)
        await file.sync()
      } finally {
        await file.close()
      }
      await rename(part, join(folder, name))
    } finally {
      await rm(part, { force: true })
    }
  })
  const own = (await keptFiles(folder)).filter((each) => each.node === node)
  for (const old of own.slice(copies)) await rm(join(folder, old.name))
  return name
}

/** Nodes whose newest copy is older than so many hours, or that have none. */
export function dueNodes(
  nodes: readonly string[],
  files: readonly KeptFile[],
  now: number,
  hours: number,
): readonly string[] {
  // A copy from the future is no reason to go without one: a clock was wrong.
  const isFresh = ({ at }: KeptFile) => at <= now && now - at < hours * 3_600_000
  return nodes.filter((node) => !files.some((file) => file.node === node && isFresh(file)))
}

async function tried<T>(folder: string, exit: 2 | 4, does: () => Promise<T>): Promise<T> {
  try {
    return await does()
  } catch (error) {
    throw new FailureError(
      {
        code: 'file-unwritable',
        what: `no copy can be kept in ${folder}: ${error instanceof Error ? error.message : String(error)}`,
        where: folder,
        now: 'older copies are as they were',
        next: 'make room there, or name a folder that can be written (--to), and run again',
      },
      exit,
      { cause: error },
    )
  }
}
