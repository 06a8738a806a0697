/** Commands, uploads and ways on, over one connection. */
import pLimit from 'p-limit'
import type { Client, ClientChannel } from 'ssh2'
import type { Entry } from '../../bundle/entry.ts'
import type { Connection } from './connector.ts'
import { keptShells } from './kept-shells.ts'
import { FailureError } from '../../failure.ts'
import { notReached, plain } from './unreached.ts'
import type { Ran } from './remote.ts'
import { settled } from './settled.ts'
import type { Uploads } from './uploads.ts'

/** sshd's default MaxSessions is 10. */
const execsAtOnce = 8

const mostOutput = 32 * 1024 * 1024

/** `openUploads`: comes in once more, for files. */
export function connection(
  host: string,
  entry: Entry,
  ssh: Client,
  lost: Promise<never>,
  openUploads: () => Promise<Uploads>,
): Omit<Connection, 'keys'> {
  const { address } = entry
  const limit = pLimit(execsAtOnce)
  let uploads: Promise<Uploads> | null = null
  const uploading = () => (uploads ??= openUploads())
  const begin = (command: string) => settled<ClientChannel>((done) => ssh.exec(command, done))
  const runInShell = keptShells(begin, mostOutput)
  const closing: (() => void)[] = []
  /** The library never answers a call that the connection's end cut off, so each has a deadline and a race of its own. */
  const call = async <T>(doing: string, ms: number, start: () => Promise<T>): Promise<T> => {
    try {
      return await within(Promise.race([start(), lost]), ms, () => new Error(`no answer within ${ms / 1000} s`))
    } catch (error) {
      if (error instanceof FailureError) throw error
      throw notReached(host, address, `${doing}: ${plain(error)}`, error)
    }
  }
  return {
    entry,
    exec: (command, stdin, ms, parts) =>
      limit(() =>
        call('the command was cut off', ms, async () =>
          parts === undefined ? run(await begin(command), stdin) : runInShell(command, stdin, parts),
        ),
      ),
    put: async (files, ms) => {
      const opened = await uploading()
      await call('the upload was cut off', ms, () => opened.put(files))
    },
    expectFiles: () => void uploading().catch(() => {}),
    forward: (to, port) =>
      call(`no way on to ${to}`, 15_000, () =>
        settled<ClientChannel>((done) => ssh.forwardOut('127.0.0.1', 0, to, port, done)),
      ),
    onClose: (then) => closing.push(then),
    close: () => {
      ssh.destroy()
      uploads?.then(
        (opened) => opened.close(),
        () => {},
      )
      for (const then of closing) then()
    },
  }
}

function run(channel: ClientChannel, stdin: string): Promise<Ran> {
  return new Promise((resolve, reject) => {
    const output: Buffer[] = []
    const errors: Buffer[] = []
    let size = 0
    let exit: number | null = null
    const keep = (into: Buffer[]) => (chunk: Buffer) => {
      size += chunk.length
      if (size <= mostOutput) into.push(chunk)
      else reject(new Error(`it printed more than ${mostOutput} bytes`))
    }
    channel.on('data', keep(output))
    channel.stderr.on('data', keep(errors))
    channel.on('error', reject)
    channel.on('exit', (code: number | null) => (exit = code))
    channel.on('close', () =>
      resolve({ exit, stdout: Buffer.concat(output).toString(), stderr: Buffer.concat(errors).toString() }),
    )
    channel.end(stdin)
  })
}

export function within<T>(promise: Promise<T>, ms: number, late: () => Error): Promise<T> {
  let timer: NodeJS.Timeout | undefined
  const deadline = new Promise<never>((_, reject) => {
    timer = setTimeout(() => reject(late()), ms)
  })
  return Promise.race([promise, deadline]).finally(() => clearTimeout(timer))
}
