/** Uploads files over SFTP, on a connection that also runs commands or on one of its own. */
import { EventEmitter } from 'node:events'
import pLimit from 'p-limit'
import type { Client, ConnectConfig, SFTPWrapper } from 'ssh2'
import SftpClient from 'ssh2-sftp-client'
import type { SftpFileUpload } from './remote.ts'
import { callbackToPromise } from './ssh-library.ts'

export interface SftpUploader {
  /** Creates new files. May never settle if the connection is lost. */
  put(files: readonly SftpFileUpload[]): Promise<void>
  isClosed(): boolean
  /** Frees its session on the server, unless an upload is running. Returns whether it did. */
  closeIfIdle(): Promise<boolean>
}

const maxOpenFiles = 64

/** Every server accepts packets of 34000 bytes (draft-ietf-secsh-filexfer-02, section 3). ssh2 splits a larger write. */
const chunkBytes = 30_000

/** Starts SFTP on a client that has logged in. May never settle if the connection is lost. */
export async function openSftpUploader(host: string, ssh: Client): Promise<SftpUploader> {
  const library = new SftpClient(host)
  library.client = adaptLoggedInClient(ssh)
  const sftp = await library.connect({} satisfies ConnectConfig)

  let isClosed = false
  const closed = new Promise<never>((_, reject) => {
    // Without a listener, "error" would throw.
    for (const event of ['error', 'end', 'close'])
      sftp.on(event, () => {
        isClosed = true
        reject(new Error('the connection was closed'))
      })
  })
  closed.catch(() => {})

  const limit = pLimit(maxOpenFiles)
  return {
    put: async (files) => {
      await Promise.race([closed, Promise.all(files.map((file) => limit(createFile, sftp, file)))])
    },
    isClosed: () => isClosed,
    async closeIfIdle() {
      if (isClosed || limit.activeCount + limit.pendingCount > 0) return false
      isClosed = true
      const ended = new Promise((resolve) => sftp.once('close', resolve))
      sftp.end()
      await ended
      return true
    },
  }
}

/** ssh2-sftp-client tells its client to log in, and starts SFTP when that client is ready. This one is ready at once. */
function adaptLoggedInClient(ssh: Client): Client {
  const client = new EventEmitter()
  return Object.assign(client, { connect: () => client.emit('ready'), sftp: ssh.sftp.bind(ssh) }) as unknown as Client
}

/** Takes two round trips, because a server handles the requests for one file in order (section 6.1 of the same draft). */
async function createFile(sftp: SFTPWrapper, { path, content }: SftpFileUpload): Promise<void> {
  const handle = await callbackToPromise<Buffer>((done) => sftp.open(path, 'wx', 0o600, done))
  const requests: Promise<void>[] = []
  for (let start = 0; start < content.length; start += chunkBytes) {
    const length = Math.min(chunkBytes, content.length - start)
    requests.push(callbackToPromise((done) => sftp.write(handle, content, start, length, start, done)))
  }
  await Promise.all([...requests, callbackToPromise((done) => sftp.close(handle, done))])
}
