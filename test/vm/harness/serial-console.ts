/** A root shell on the VM's second serial port. It works without a network, from early in the boot. */
import type { Readable, Writable } from 'node:stream'
import pLimit from 'p-limit'

export interface SerialConsole {
  /** Runs a shell script and returns what it printed, trimmed. Throws unless it exits with 0 within `seconds`. */
  run(script: string, seconds?: number): Promise<string>
}

const greeting = '@@ready'

/**
 * The files that the VM needs on its disk. The pipes hide the terminal, so that there are no prompts, pagers or
 * colours.
 */
export const consoleShellFiles = {
  '/etc/systemd/system/console-shell.service': `[Unit]
Description=Root shell on ttyS1
DefaultDependencies=no
IgnoreOnIsolate=yes

[Service]
ExecStart=/bin/sh -c 'stty raw -echo; echo ${greeting}; cat | sh | cat'
StandardInput=tty
TTYPath=/dev/ttyS1

[Install]
WantedBy=sysinit.target
`,
}

/** Resolves once the shell has started; rejects after `bootSeconds`, or if the VM stops. */
export async function openSerialConsole(
  input: Writable,
  output: Readable,
  bootSeconds: number,
): Promise<SerialConsole> {
  const read = createOutputReader(output)
  await read(new RegExp(`${greeting}\n`), bootSeconds, 'the shell to start')
  const oneAtATime = pLimit(1)
  let count = 0
  const run = async (script: string, seconds: number) => {
    const id = (count += 1)
    input.write(
      `echo @@begin ${id}; timeout ${seconds} sh -ec ${quote(script)} </dev/null 2>&1; echo "@@end ${id} $?"\n`,
    )
    const resultPattern = new RegExp(String.raw`@@begin ${id}\n([\s\S]*)@@end ${id} (\d+)\n`)
    const [, printed = '', exit] = await read(resultPattern, seconds + 30, script)
    const failure = exit === '124' ? `did not end within ${seconds} s` : `exited with ${exit}`
    if (exit !== '0') throw new Error(`on the serial console, "${script}" ${failure}:\n${printed}`)
    return printed.trim()
  }
  return { run: (script, seconds = 120) => oneAtATime(run, script, seconds) }
}

function quote(text: string): string {
  return `'${text.replaceAll("'", String.raw`'\''`)}'`
}

/** Returns a function that waits until the output matches a pattern, and consumes the output up to there. */
function createOutputReader(output: Readable) {
  let text = ''
  output.setEncoding('utf8').on('data', (chunk: string) => (text += chunk))
  return (pattern: RegExp, seconds: number, what: string) =>
    new Promise<RegExpExecArray>((resolve, reject) => {
      const stopListening = () => {
        clearTimeout(timer)
        output.off('data', checkOutput).off('close', checkOutput)
      }
      const fail = (reason: string) => {
        stopListening()
        reject(new Error(`${reason} while the serial console waited for: ${what}\n${text}`))
      }
      const checkOutput = () => {
        const match = pattern.exec(text)
        if (match === null) return output.closed ? fail('the VM stopped') : undefined
        text = text.slice(match.index + match[0].length)
        stopListening()
        resolve(match)
      }
      const timer = setTimeout(fail, seconds * 1000, `${seconds} s passed`)
      output.on('data', checkOutput).on('close', checkOutput)
      checkOutput()
    })
}
