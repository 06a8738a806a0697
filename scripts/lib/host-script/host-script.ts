/** The shell script that runs on hosts: as a whole, or only the parts that one of its commands (verbs) needs. */
import type { ShellScriptFragment } from '../ssh/remote.ts'
import { alwaysSentHostScriptSections, hostScriptSectionDeclarations } from './parts.ts'

const declarations = Object.entries(hostScriptSectionDeclarations)
const allParts: readonly ShellScriptFragment[] = declarations.map(([name, { file }]) => ({ name, text: file.text }))

/** The whole script. Hosts store it as host.sh, for their timers and for the check at boot. */
export const fullHostShellScript = allParts.map(({ text }) => text).join('\n')

/** Writes a host's timeout factor into the script, so that the factor also holds for its timers and at boot. */
export function setScriptTimeoutFactor(text: string, factor: number): string {
  return factor === 1 ? text : text.replace(/^export timeout_factor=1$/m, `export timeout_factor=${factor}`)
}

/**
 * The script parts that a shell must read to run the command `verb`, in reading order. Sending only these saves several
 * round trips on a new connection. For an unknown command all parts are sent, and the script then refuses the command.
 */
export function hostScriptSectionsForCommand(verb: string): readonly ShellScriptFragment[] {
  const pattern = verb.startsWith('cluster-') ? 'cluster-*' : verb
  const [owner] = declarations.find(([, { verbs }]) => verbs?.includes(pattern) === true) ?? []
  if (owner === undefined) return allParts
  const needed = new Set([...alwaysSentHostScriptSections, owner])
  // The loop also visits the names that it adds.
  for (const name of needed)
    for (const required of hostScriptSectionDeclarations[name]?.requires ?? []) needed.add(required)
  return allParts.filter(({ name }) => needed.has(name))
}
