/** Asks a node about all its storages in one call, because each call of pvesh needs a second or more to start. */
import type { PveQueryRunner } from './pvesh.ts'
import script from './prefetch-storages.sh'

export interface StoragePrefetch {
  /** The VMID whose volumes are listed on every online storage. */
  readonly volumesOf: number | 'all' | 'none'
  /** The volume IDs of the images whose size is needed. */
  readonly images: readonly string[]
}

/**
 * Starts the calls on all nodes at once, and returns a runner that answers the queries of storages.ts from their
 * replies. A query without a reply goes to `commands`, so every error is the one that pvesh reports.
 */
export function prefetchStorages(
  commands: PveQueryRunner,
  nodes: ReadonlyMap<string, StoragePrefetch>,
): PveQueryRunner {
  const replies = new Map([...nodes].map(([node, wanted]) => [node, queryStorages(commands, node, wanted)]))
  return {
    async query(node, argv) {
      const pathAndOptions = argv.slice(2, -2).join(' ')
      const stdout = (await replies.get(node))?.get(pathAndOptions)
      return stdout === undefined ? await commands.query(node, argv) : { exit: 0, stdout, stderr: '' }
    },
  }
}

async function queryStorages(
  commands: PveQueryRunner,
  node: string,
  { volumesOf, images }: StoragePrefetch,
): Promise<ReadonlyMap<string, string>> {
  const argv = ['sh', '-c', script.text, 'sh', node, String(volumesOf), ...images]
  // If the node does not respond, the queries that follow report that.
  const { stdout } = await commands.query(node, argv).catch(() => ({ stdout: '' }))
  // A line without its newline was cut off.
  return new Map([...stdout.matchAll(/^(\/[^\t\n]+)\t(.+)\n/gm)].map(([, query = '', reply = '']) => [query, reply]))
}
