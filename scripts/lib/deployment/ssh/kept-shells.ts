/** Shells on a host that go on: what they are told once need not be sent again, and a call takes one round trip where a new shell takes three. */
import type { Duplex, Readable } from 'node:stream'
import type { Ran, ScriptPart } from './remote.ts'

/** A command that runs on a host: its standard input and output, and what it complains of. */
export interface Running extends Duplex {
  readonly stderr: Readable
}

/** Runs `text` in a shell that `command` has started, after sending the `parts` that this shell has not read yet. */
type RunInShell = (command: string, text: string, parts: readonly ScriptPart[]) => Promise<Ran>

/** `most`: the maximum size of an answer, in bytes. */
export function keptShells(open: (command: string) => Promise<Running>, most: number): RunInShell {
  const waiting = new Map<string, Shell[]>()
  return async (command, text, parts) => {
    const idle = waiting.get(command) ?? []
    waiting.set(command, idle)
    let known = idle.pop()
    // One that somebody ended meanwhile would never answer.
    while (known?.isOver() === true) known = idle.pop()
    const shell = known ?? shellOn(await open(command), most)
    const ran = await shell.tell(text, parts)
    // Its last complaints may come behind its last word; behind the answer to one more question they are all there.
    if (ran.exit !== 0 && !shell.isOver()) await shell.tell(':\n', [])
    if (!shell.isOver()) idle.push(shell)
    return { ...ran, stderr: shell.complaints() }
  }
}

interface Shell {
  tell(text: string, parts: readonly ScriptPart[]): Promise<Omit<Ran, 'stderr'>>
  /** What it has complained of since it was asked for that before. */
  complaints(): string
  isOver(): boolean
}

/** Around the exit code, behind all that a call prints: no variable of a shell can hold it. */
const mark = 0

function shellOn(channel: Running, most: number): Shell {
  const sentParts = new Set<string>()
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
    tell: (text, parts) =>
      new Promise((resolve, reject) => {
        output = []
        size = 0
        answer = { resolve, reject }
        const missing = parts.filter(({ name }) => !sentParts.has(name))
        for (const { name } of missing) sentParts.add(name)
        const definitions = missing.map((part) => part.text).join('')
        // In a shell within the shell: whatever it sets, or ends, is gone with it.
        channel.write(`${definitions}(\n${text}) </dev/null\nprintf '\\0%s\\0' "$?"\n`)
      }),
    complaints() {
      const all = Buffer.concat(errors).toString()
      errors = []
      return all
    },
    isOver: () => isOver,
  }
}
