/** A node's record of the guests that a run has shut down for the restart of their storage server. */
import { runOrFail, queryOrFail, type HostCommandRunner } from '../../hosts/command-runner.ts'
import { createMalformedHostReplyError } from '../../hosts/malformed-reply.ts'
import type { PveQueryRunner } from '../pvesh.ts'
import type { Dependant } from './dependants.ts'

const path = '/var/lib/quorate/stopped-guests'
const setFile = `file="\${QUORATE_ROOT-}${path}"`
const readScript = `${setFile}; [ ! -e "$file" ] || cat "$file"`
const writeScript = `${setFile}; printf '%s\\n' "$1" >"$file.new" && sync "$file.new" && mv -f "$file.new" "$file"`
const removeScript = `${setFile}; rm -f "$file"`

export async function readStoppedDependants(commands: PveQueryRunner, node: string): Promise<readonly Dependant[]> {
  const text = await queryOrFail(commands, node, ['sh', '-c', readScript], `reading ${path}`)
  try {
    return (JSON.parse(text || '[]') as readonly Dependant[]).map(({ name, vmid, storages, isHa, node: home }) => {
      return { name, vmid, storages: storages.map(String), isHa, ...(home !== undefined && { node: home }) }
    })
  } catch (error) {
    const next = 'start the guests that should be running, check that HA does not ignore them, and remove the file'
    throw createMalformedHostReplyError(node, `${path} is damaged`, error, next)
  }
}

export async function writeStoppedDependants(
  commands: HostCommandRunner,
  node: string,
  guests: readonly Dependant[],
): Promise<void> {
  const args = guests.length === 0 ? [removeScript] : [writeScript, 'sh', JSON.stringify(guests)]
  await runOrFail(commands, node, ['sh', '-c', ...args], `writing ${path}`)
}
