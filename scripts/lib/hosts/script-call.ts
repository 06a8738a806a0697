/**
 * Calls the host script. A shell on the host reads the required script parts, the call and its input from stdin, so
 * none of them appears in process arguments.
 */
import { failed } from '../failure.ts'
import { setScriptTimeoutFactor, hostScriptSectionsForCommand } from '../host-script/host-script.ts'
import { rootShellCommand, type RemoteHostConnection } from '../ssh/remote.ts'
import { truncateOutput } from './truncate-output.ts'

/** The tab-separated fields of one input or response line. */
export type TabSeparatedFields = readonly string[]

export interface HostScriptResponse {
  /** The response lines in order, without the closing "end". */
  readonly records: readonly TabSeparatedFields[]
  /** Why the host script refused the call, or null if it accepted it. */
  readonly refused: { readonly code: string; readonly text: string } | null
  /** The "WARN:" lines of the Proxmox VE programs that the call ran, each with its host and guest. */
  readonly warnings?: readonly string[]
}

/** The last line of a call. The host script refuses input that lacks it. */
const endMarker = 'end'

/**
 * Runs one verb of the host script. Arguments and fields that contain a control character are rejected, not escaped.
 * Throws a FailureError if the connection is lost or the response is truncated, in which case the call's effect is
 * unknown.
 */
export async function callHostScript(
  host: string,
  remote: RemoteHostConnection,
  verb: string,
  args: TabSeparatedFields,
  input: readonly TabSeparatedFields[],
  ms: number,
  factor = 1,
): Promise<HostScriptResponse> {
  const result = await remote.exec(
    rootShellCommand(remote.endpoint),
    formatHostScriptCall(verb, args, input),
    ms,
    hostScriptSectionsForCommand(verb).map(({ name, text }) => ({ name, text: setScriptTimeoutFactor(text, factor) })),
  )
  const lines = result.stdout.split('\n').filter((line) => line !== '')
  if (lines.at(-1) !== 'end') {
    throw failed('reply-truncated', host, {
      what: `the response from ${host} to "${verb}" was cut off (${result.exit === null ? 'killed by a signal' : `exit ${result.exit}`}): ${stderrExcerpt(result.stderr)}`,
      now: 'it is not known how far the command got',
      next: 'run again; quorate first finishes or rolls back any interrupted work',
    })
  }
  const records = lines.slice(0, -1).map((line) => line.split('\t'))
  const refusal = records.find((record) => record[0] === 'refused')
  const warnings = records.filter(([kind]) => kind === 'warning').map((record) => formatWarning(host, record))
  return {
    records: records.filter(([kind]) => kind !== 'refused' && kind !== 'warning'),
    ...(warnings.length > 0 && { warnings }),
    refused: refusal === undefined ? null : { code: refusal[1] ?? '', text: decodeBase64Text(refusal[2]) },
  }
}

function formatWarning(host: string, [, vmid, ...words]: TabSeparatedFields): string {
  const text = `${host}${vmid === '-' ? '' : `, VMID ${vmid}`}: ${words.join(' ')}`
  return truncateOutput(text.replaceAll(/\p{Cc}+/gu, ' ').trim(), 600)
}

/** Returns the shell code that is sent after the host script, to invoke one command with its input. */
export function formatHostScriptCall(
  verb: string,
  args: TabSeparatedFields,
  input: readonly TabSeparatedFields[],
): string {
  for (const word of [verb, ...args]) {
    if (!/^[A-Za-z0-9-]+$/.test(word)) throw new Error(`"${word}" is not a valid argument for the host script`)
  }
  const lines = input.map((fields) => fields.map(validateField).join('\t'))
  const call = [[verb, ...args].join(' '), ...lines, endMarker].join('\n')
  return `main '${call.replaceAll("'", String.raw`'\''`)}'\n`
}

/** Returns an empty string for undefined. */
export function decodeBase64Text(base64: string | undefined): string {
  return Buffer.from(base64 ?? '', 'base64').toString()
}

function validateField(value: string): string {
  // An input line cannot be mistaken for the end marker, because its first field is always one of our keywords.
  if (value === '' || /[\u0000-\u001f\u007f]/.test(value)) {
    throw new Error(
      `${JSON.stringify(value.slice(0, 60))} cannot be sent to a host because it is empty or contains a control character`,
    )
  }
  return value
}

function stderrExcerpt(stderr: string): string {
  const last = stderr.trim().split('\n').slice(-3).join(' | ')
  return last === '' ? 'no error output' : truncateOutput(last, 400)
}
