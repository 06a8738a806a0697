/** What "apt-get update" says about package sources that it cannot read. Pure. */
import { clipped } from '../host/clip.ts'

/** The line that the host prints for each file that names such a source. */
const fileLine = /(?<=^source-file ).*/gm

/** What is wrong and what to do; null if every source was read. */
export function describeSourceErrors(output: string): { readonly what: string; readonly next: string } | null {
  const failed = output.match(/(?<=^E: )(?:Failed to fetch|The repository|Could not get lock \S*\/lists\/).*/gm) ?? []
  const [first] = failed
  if (first === undefined) return null
  const files = [...new Set(output.match(fileLine) ?? [])].join(', ')
  const source = files === '' ? 'a package source' : `the package source in ${files}`
  if (failed.some((line) => /\b401\b/.test(line))) {
    return {
      what: `${source} answers 401, because it needs a subscription`,
      next: 'add a subscription key; or, on Proxmox VE, write  repository: no-subscription  in services/proxmox.yaml and deploy; or add "Enabled: no" to that source',
    }
  }
  if (first.startsWith('Could not get lock'))
    return {
      what: `apt's package lists are locked: ${clipped(first, 200)}`,
      next: 'wait until the other apt has ended',
    }
  // A URL may have a password in it.
  const said = clipped(first.replaceAll(/(?<=:\/\/)[^/@\s]*@/g, ''), 300)
  return { what: `${source} cannot be read: ${said}`, next: 'see that the host reaches it, or correct it in /etc/apt' }
}
