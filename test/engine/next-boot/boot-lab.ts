import type { HostAction } from '../../../renderers/renderer.ts'
import { buildGitLabFiles, type GitLabFiles } from '../../deployment/labs/git-lab.ts'

/** A lab of the node n1 with one custom item that has these files, by absolute path. `keys` adds to the item. */
export function labWithItem(files: Readonly<Record<string, string>>, keys: object = {}): GitLabFiles {
  const item = { title: 'Under test', hosts: ['nodes'], layer: 'interfaces', files: Object.keys(files), ...keys }
  const motd = { title: 'Greeting', hosts: ['nodes'], layer: 'monitoring', files: ['/etc/motd'] }
  const sources = Object.entries({ ...files, '/etc/motd': 'hello\n' }).map(([path, text]) => [`nodes${path}`, text])
  return buildGitLabFiles(
    ['n1'],
    JSON.stringify(item.files.length === 0 ? { motd } : { item, motd }),
    Object.fromEntries(sources) as GitLabFiles,
  )
}

export function command(line: string): HostAction {
  return { run: line.split(' ') }
}
