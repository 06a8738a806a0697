/** How large a lab may be: more than people have, and no more than is checked, planned and shown in a minute or two. */
import { labFile } from '../../../renderers/shared/model/lab.ts'
import { mistake } from '../../../renderers/shared/model/mistake.ts'
import type { Finding } from '../../../renderers/renderer.ts'
import { fileKind } from './file-kind.ts'

/** Nodes and guests. */
export const mostHosts = 5000
/** In the lab's folder. */
export const mostFiles = 20_000

/** What is too much about a lab with these files; null where nothing is. Looks at their names only, so that nobody waits for the answer. */
export function tooLarge(paths: readonly string[]): Finding | null {
  const isHost = (path: string) => {
    const kind = fileKind(path)
    return kind.kind === 'definition' && (kind.of === 'node' || kind.of === 'guest')
  }
  const hosts = paths.filter(isHost).length
  if (hosts > mostHosts) return said('too-many-hosts', hosts, 'nodes and guests', mostHosts)
  return paths.length > mostFiles ? said('too-many-files', paths.length, 'files', mostFiles) : null
}

function said(rule: string, count: number, what: string, most: number): Finding {
  const [has, may] = [count, most].map((number) => number.toLocaleString('en'))
  const message = `the lab has ${has} ${what}, and at most ${may} are allowed`
  const help = 'make several labs of it, each with a folder of its own (--lab DIR)'
  return mistake(rule, { file: labFile, path: [] }, message, help)
}
