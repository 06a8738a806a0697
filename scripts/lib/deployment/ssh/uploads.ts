/** Uploads files over SFTP. */
import pLimit from 'p-limit'
import type { SFTPWrapper } from 'ssh2'
import type { SftpFileUpload } from './remote.ts'
import { callbackToPromise } from './callback-promise.ts'

/** Creates new files. Rejects if the channel is closed. */
export type SftpUploader = (files: readonly SftpFileUpload[]) => Promise<void>

const maxConcurrentWrites = 16

export function createSftpUploader(sftp: SFTPWrapper): SftpUploader {
  // The library never settles a write to a closed channel.
  const closed = new Promise<never>((_, reject) => {
    sftp.on('error', reject)
    sftp.on('close', () => reject(new Error('the connection was closed')))
  })
  closed.catch(() => {})
  const write = pLimit(maxConcurrentWrites)
  return async (files) => {
    await Promise.race([closed, Promise.all(files.map((file) => write(() => upload(sftp, file))))])
  }
}

function upload(sftp: SFTPWrapper, file: SftpFileUpload): Promise<void> {
  return callbackToPromise((done) =>
    sftp.writeFile(file.path, file.content, { flag: 'wx', mode: 0o600 }, (error) => done(error ?? undefined)),
  )
}
