/**
 * Accepts SFTP version 3 uploads into a host's folder, like OpenSSH's sftp-server. All other requests are rejected as
 * unsupported.
 */
import { constants } from 'node:fs'
import * as fs from 'node:fs/promises'
import { basename, dirname, join, resolve, sep } from 'node:path'
import type { SftpServerStream } from './ssh-server.ts'

export interface SftpServerOptions {
  /** Real paths of the host's folder, followed by the folders that its symbolic links may point to. */
  readonly folders: readonly string[]
  /** Called for each request. If it returns false, the request is dropped without a response. */
  acceptMessage(): boolean
  /** Resolves immediately unless the host is frozen. */
  waitUntilThawed(): Promise<void>
}

const writeFlag = 2
const createFlag = 8
const truncateFlag = 16
const exclusiveFlag = 32

/** Handles a client's requests in order until the channel ends, then closes any open files. */
export function serveSftp(stream: SftpServerStream, options: SftpServerOptions): void {
  const { folders, acceptMessage, waitUntilThawed } = options
  const files = new Map<number, fs.FileHandle>()
  let next = 0
  let queue = Promise.resolve()

  const on = <A extends unknown[]>(event: string, handler: (id: number, ...args: A) => Promise<void>) =>
    stream.on(event, (id: number, ...args: A) => {
      queue = queue.then(async () => {
        if (!acceptMessage()) return
        await waitUntilThawed()
        await handler(id, ...args)
          .catch((error: unknown) => stream.status(id, ...toSftpStatus(error)))
          .catch(ignoreLostClient)
      })
    })
  const file = (handle: Buffer): fs.FileHandle => {
    const openFile = files.get(handle.readUInt32BE())
    if (openFile === undefined) throw Object.assign(new Error('Invalid handle'), { code: 'EBADF' })
    return openFile
  }

  on('OPEN', async (id, name: string, flags: number, { mode = 0o666 }: { readonly mode?: number }) => {
    const target = await confinePath(name, folders, (flags & exclusiveFlag) === 0)
    const handle = Buffer.alloc(4)
    handle.writeUInt32BE(next)
    files.set(next, await fs.open(target, toOpenFlags(flags), mode & 0o7777))
    next += 1
    stream.handle(id, handle)
  })
  on('WRITE', async (id, handle: Buffer, offset: number, data: Buffer) => {
    await writeAll(file(handle), data, offset)
    stream.status(id, 0, 'Success')
  })
  on('CLOSE', async (id, handle: Buffer) => {
    await file(handle).close()
    files.delete(handle.readUInt32BE())
    stream.status(id, 0, 'Success')
  })
  const finish = async () => {
    await Promise.all([...files.values()].map((unclosed) => unclosed.close()))
    files.clear()
    stream.end()
  }
  stream.on('end', () => {
    queue = queue.then(finish)
  })
}

/** ssh2 throws on a response to a client that has gone while its request was waiting or running. */
function ignoreLostClient(error: unknown): void {
  if ((error as Error).message !== 'Not connected') throw error
}

/** Converts SSH_FXP_OPEN flags to open(2) flags. */
function toOpenFlags(flags: number): number {
  return (
    (flags & writeFlag ? constants.O_WRONLY : constants.O_RDONLY) |
    (flags & createFlag ? constants.O_CREAT : 0) |
    (flags & truncateFlag ? constants.O_TRUNC : 0) |
    (flags & exclusiveFlag ? constants.O_EXCL : 0)
  )
}

async function writeAll(file: fs.FileHandle, data: Buffer, offset: number): Promise<void> {
  for (let written = 0; written < data.length;) {
    written += (await file.write(data, written, data.length - written, offset + written)).bytesWritten
  }
}

/** Maps a file system error to the SSH_FX_ code and message that OpenSSH's sftp-server uses. */
function toSftpStatus(error: unknown): [code: number, message: string] {
  const { code } = error as NodeJS.ErrnoException
  if (code === 'ENOENT' || code === 'ENOTDIR' || code === 'EBADF' || code === 'ELOOP') return [2, 'No such file']
  if (code === 'EACCES' || code === 'EPERM' || code === 'EFAULT') return [3, 'Permission denied']
  return [4, 'Failure']
}

/**
 * Resolves a client's path to a real path. Relative paths start at the first of `folders`, which must be real paths.
 * `follow` decides whether a symbolic link in the last component is followed, and is false for exclusive creation.
 * Throws EACCES for a path outside `folders`, and ENOENT if the parent is missing.
 */
async function confinePath(path: string, folders: readonly string[], follow: boolean): Promise<string> {
  const wanted = resolve(folders[0] ?? '/', path)
  if (folders.includes(wanted)) return wanted
  let real = follow ? await realpathIfExists(wanted) : null
  if (real === null) {
    const parent = dirname(wanted)
    // Check the parent first, so that ENOENT does not reveal which folders exist outside the host's own.
    if (!isInside(parent, folders)) throw outsideError(parent)
    real = join(await fs.realpath(parent), basename(wanted))
  }
  if (!isInside(real, folders)) throw outsideError(path)
  return real
}

async function realpathIfExists(path: string): Promise<string | null> {
  try {
    return await fs.realpath(path)
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== 'ENOENT') throw error
    // Reject a dangling link, because creating the file would follow it.
    const entry = await fs.lstat(path).catch(() => null)
    if (entry?.isSymbolicLink()) throw outsideError(path)
    return null
  }
}

function isInside(path: string, folders: readonly string[]): boolean {
  return folders.some((folder) => path === folder || path.startsWith(folder + sep))
}

function outsideError(path: string): Error {
  return Object.assign(new Error(`${path} is outside of the host's folder`), { code: 'EACCES' })
}
