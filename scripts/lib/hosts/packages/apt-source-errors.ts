/** Interprets the errors of "apt-get update" about unreadable package sources. Pure. */
import { truncateOutput } from '../truncate-output.ts'
import { unique } from '../../../../renderers/shared/collections.ts'

/** The host script prints this line for each file that lists a failing source. */
const fileLine = /(?<=^source-file ).*/gm

/** Returns the problem and a suggested fix, or null if every source was read. */
export function describeAptSourceErrors(output: string): { readonly what: string; readonly next: string } | null {
  const failed = output.match(/(?<=^E: )(?:Failed to fetch|The repository|Could not get lock \S*\/lists\/).*/gm) ?? []
  const [first] = failed
  if (first === undefined) return null
  const files = unique(output.match(fileLine) ?? []).join(', ')
  const source = files === '' ? 'a package source' : `the package source in ${files}`
  if (failed.some((line) => /\b401\b/.test(line))) {
    return {
      what: `${source} returns 401 because it requires a subscription`,
      next: 'add a subscription key; or, on Proxmox VE, write  repository: no-subscription  in services/proxmox.yaml and deploy; or add "Enabled: no" to that source',
    }
  }
  if (first.startsWith('Could not get lock'))
    return {
      what: `apt's package lists are locked: ${truncateOutput(first, 200)}`,
      next: 'wait for the other apt process to finish',
    }
  // Strip credentials, because a URL may contain a password.
  const message = truncateOutput(first.replaceAll(/(?<=:\/\/)[^/@\s]*@/g, ''), 300)
  return {
    what: `${source} cannot be read: ${message}`,
    next: 'check that the host can reach the source, or correct the source in /etc/apt',
  }
}
