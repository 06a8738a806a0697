/** Shells on a host that go on: what they are told once need not be sent again, and a call takes one round trip where a new shell takes three. */
import type { Duplex, Readable } from 'node:stream'
import type { Ran } from './remote.ts'

/** A command that runs on a host: its standard input and output, and what it complains of. */
export interface Running extends Duplex {
  readonly stderr: Readable
}

/** Runs a text in one of the shells that `command` begins, as a shell of its own would. */
type Tell = (command: string, text: string) => Promise<Ran>

/** Of one shell: what it has to read before a text, and keeps for later ones. */
type Before = (text: string) => string

/** `beforeOf`: is called for each new shell; `most`: bytes that an answer may have. */
export function keptShells(open: (command: string) => Promise<Running>, beforeOf: () => Before, most: number): Tell {
  const waiting = new Map<string, Shell[]>()
  return async (command, text) => {
    const idle = waiting.get(command) ?? []
    waiting.set(command, idle)
    let known = idle.pop()
    // One that somebody ended meanwhile would never answer.
    while (known?.isOver() === true) known = idle.pop()
    const shell = known ?? shellOn(await open(command), beforeOf(), most)
    const ran = await shell.tell(text, shell.before(text))
    // Its last complaints may come behind its last word; behind the answer to one more question they are all there.
    if (ran.exit !== 0 && !shell.isOver()) await shell.tell(':\n', '')
    if (!shell.isOver()) idle.push(shell)
    return { ...ran, stderr: shell.complaints() }
  }
}

interface Shell {
  readonly before: Before
  tell(text: string, first: string): Promise<Omit<Ran, 'stderr'>>
  /** What it has complained of since it was asked for that before. */
  complaints(): string
  isOver(): boolean
}

/** Around the exit code, behind all that a call prints: no variable of a shell can hold it. */
const mark = 0

function shellOn(channel: Running, before: Before, most: number): Shell {
  let output: Buffer[] = []
  let errors: Buffer[] = []
  let size = 0
  let isOver = false
  let exit: number | null = null
  let answer: { resolve(ran: Omit<Ran, 'stderr'>): void; reject(error: Error): void } | null = null
  const said = () => Buffer.concat(output)
  const keep = (into: () => Buffer[]) => (chunk: Buffer) => {
    size += chunk.length
    if (size <= most) into().push(chunk)
    else answer?.reject(new Error(`it printed more than ${most} bytes`))
  }
  channel.on('data', (chunk: Buffer) => {
    keep(() => output)(chunk)
    if (chunk.at(-1) !== mark) return
    const whole = said()
    const end = whole.indexOf(mark)
    if (end < whole.length - 1)
      answer?.resolve({ exit: Number(whole.subarray(end + 1, -1)), stdout: whole.subarray(0, end).toString() })
  })
  channel.stderr.on(
    'data',
    keep(() => errors),
  )
  channel.on('exit', (code: number | null) => (exit = code))
  channel.on('error', (error: Error) => answer?.reject(error))
  channel.on('close', () => {
    isOver = true
    answer?.resolve({ exit, stdout: said().toString() })
  })
  return {
    before,
    tell: (text, first) =>
      new Promise((resolve, reject) => {
        output = []
        size = 0
        answer = { resolve, reject }
        // In a shell within the shell: whatever it sets, or ends, is gone with it.
        channel.write(`${first}(\n${text}) </dev/null\nprintf '\\0%s\\0' "$?"\n`)
      }),
    complaints() {
      const all = Buffer.concat(errors).toString()
      errors = []
      return all
    },
    isOver: () => isOver,
  }
}
