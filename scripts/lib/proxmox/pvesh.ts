/** Queries the Proxmox VE API by running pvesh(1) on a node. The other files of this folder decode its replies. */
import { queryOrFail, type HostCommandRunner } from '../hosts/command-runner.ts'
import { malformedReplyError } from '../hosts/call-errors.ts'

/** Every query throws a FailureError if the command fails or its reply is malformed. */
export type PveQueryRunner = Pick<HostCommandRunner, 'query'>

/** Reads the fields of an object in a reply. The Perl API mixes up strings, numbers and booleans. */
export interface PveApiFields {
  readonly keys: readonly string[]
  /** Empty if the field is missing. A list or an object is returned as JSON. */
  readonly text: (key: string) => string
  /** NaN if the field is missing. */
  readonly number: (key: string) => number
  readonly isSet: (key: string) => boolean
  readonly object: (key: string) => PveApiFields
}

/** Runs each query once, for checks that ask the same about many guests while nothing changes. */
export function cacheQueries(commands: PveQueryRunner): PveQueryRunner {
  const replies = new Map<string, ReturnType<PveQueryRunner['query']>>()
  return {
    query(node, argv) {
      const key = JSON.stringify([node, argv])
      const reply = replies.get(key) ?? commands.query(node, argv)
      replies.set(key, reply)
      return reply
    },
  }
}

export async function queryPveList(
  commands: PveQueryRunner,
  node: string,
  path: string,
  ...args: readonly string[]
): Promise<readonly PveApiFields[]> {
  const reply = await queryJson(commands, node, path, args)
  if (!Array.isArray(reply)) throw malformedReplyError(node, `${path} is not a JSON list`)
  return reply.map(toFields)
}

export async function queryPveObject(commands: PveQueryRunner, node: string, path: string): Promise<PveApiFields> {
  return toFields(await queryJson(commands, node, path, []))
}

/** For the programs that print an API reply themselves. */
export function parsePveObject(node: string, json: string): PveApiFields {
  return toFields(parseJson(node, json))
}

async function queryJson(commands: PveQueryRunner, node: string, path: string, args: readonly string[]) {
  const argv = ['pvesh', 'get', path, ...args, '--output-format', 'json']
  return parseJson(node, await queryOrFail(commands, node, argv, `pvesh get ${path}`))
}

export function parseJson(node: string, json: string): unknown {
  try {
    return JSON.parse(json)
  } catch (error) {
    throw malformedReplyError(node, 'it is not JSON', error)
  }
}

function toFields(object: unknown): PveApiFields {
  const fields = new Map<string, unknown>(typeof object === 'object' && object !== null ? Object.entries(object) : [])
  const text = (key: string) => {
    const value = fields.get(key) ?? ''
    return typeof value === 'string' ? value : JSON.stringify(value)
  }
  return {
    keys: [...fields.keys()],
    text,
    number: (key) => (text(key) === '' ? Number.NaN : Number(text(key))),
    isSet: (key) => ['1', 'true'].includes(text(key)),
    object: (key) => toFields(fields.get(key)),
  }
}
