/**
 * Uploads files over SFTP. This needs a separate connection, because ssh2-sftp-client starts SFTP on every connection
 * that it opens.
 */
import pLimit from 'p-limit'
import type { ConnectConfig } from 'ssh2'
import SftpClient from 'ssh2-sftp-client'
import type { SftpFileUpload } from './remote.ts'
import { callbackToPromise, loadSsh2 } from './ssh-library.ts'

export interface SftpUploader {
  /** Creates new files. Rejects if the connection is lost. */
  put(files: readonly SftpFileUpload[]): Promise<void>
  close(): void
}

/** Logs in again to a connected host, using the client that `connect` sets up. */
export type SshLoginFunction = <T>(connect: (config: ConnectConfig) => Promise<T>) => Promise<LoggedInSshClient<T>>

export interface LoggedInSshClient<T> {
  readonly client: T
  disconnect(): void
}

const maxConcurrentWrites = 16

export async function openSftpUploader(host: string, logIn: SshLoginFunction): Promise<SftpUploader> {
  const library = new SftpClient(host)
  // The library's own client comes from an older copy of ssh2, which silently skips the agents of our copy and has no
  // post-quantum key exchange.
  library.client = new (loadSsh2().Client)()
  // A lost connection gets the same message, whichever request it interrupts. Without a listener, "error" would throw.
  const lost = new Promise<never>((_, reject) => {
    for (const event of ['error', 'end', 'close'])
      library.on(event, () => reject(new Error('the connection was closed')))
  })
  lost.catch(() => {})
  const { client: sftp, disconnect } = await logIn((config) => library.connect(config))
  const write = pLimit(maxConcurrentWrites)
  const upload = ({ path, content }: SftpFileUpload) =>
    callbackToPromise((done) => sftp.writeFile(path, content, { flag: 'wx', mode: 0o600 }, done))
  return {
    put: async (files) => {
      await Promise.race([lost, Promise.all(files.map((file) => write(() => upload(file))))])
    },
    close: disconnect,
  }
}
