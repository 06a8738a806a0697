/** The shell script that runs on hosts: as a whole, or the parts that one verb needs. */
import type { ScriptPart } from '../ssh/remote.ts'
import { alwaysSent, partDeclarations } from './parts.ts'

const declarations = Object.entries(partDeclarations)
const allParts: readonly ScriptPart[] = declarations.map(([name, { file }]) => ({ name, text: file.text }))

/** The whole script. Hosts store it as host.sh for their timers and the boot guard. */
export const hostScript = allParts.map(({ text }) => text).join('\n')

/**
 * The parts that a shell must have read to run `verb`, in reading order. The whole script would take several round trips to arrive on a new connection.
 * An unknown verb gets all parts, and the script refuses it.
 */
export function partsForVerb(verb: string): readonly ScriptPart[] {
  const pattern = verb.startsWith('cluster-') ? 'cluster-*' : verb
  const [owner] = declarations.find(([, { verbs }]) => verbs?.includes(pattern) === true) ?? []
  if (owner === undefined) return allParts
  const needed = new Set([...alwaysSent, owner])
  // The loop also visits the names that it adds.
  for (const name of needed) for (const required of partDeclarations[name]?.requires ?? []) needed.add(required)
  return allParts.filter(({ name }) => needed.has(name))
}
