/** Reads a node's network interfaces and their configuration files, in one call. */
import { requireCommandSuccess } from './command-runner.ts'
import { runBatchedCommands } from './probe.ts'
import type { Session } from './session.ts'

export interface NodeNetwork {
  readonly node: string
  readonly links: readonly NetworkLink[]
  /** /etc/network/interfaces and the files in interfaces.d, by path. */
  readonly files: ReadonlyMap<string, string>
}

export interface NetworkLink {
  readonly name: string
  readonly altNames: readonly string[]
  /** The bridge or bond that it is a port of. */
  readonly master: string | null
}

const printFiles = 'cd "${QUORATE_ROOT-}/" && grep -sH "" etc/network/interfaces etc/network/interfaces.d/*'

/** Leaves out the ports of guests, because hundreds of them would exceed the limit on a command's output. */
const printLinks = `links=$(ip -o link show) && printf '%s\\n' "$links" | sed -E '/^[0-9]+: (tap|veth|fwbr|fwln|fwpr)[0-9]+[ip][0-9]/d'`

/** Throws a FailureError if the interfaces cannot be listed. */
export async function queryNodeNetwork(session: Session, node: string): Promise<NodeNetwork> {
  const commands = [printLinks, printFiles].map((script) => ['sh', '-c', script])
  const [listing, texts] = await runBatchedCommands(node, session, commands)
  requireCommandSuccess(node, 'listing the network interfaces', listing!)

  const links: NetworkLink[] = []
  for (const [line, name = ''] of listing!.stdout.matchAll(/^\d+: ([^\s:@]+).*/gm)) {
    const altNames = line.match(/(?<= altname )[^\s\\]+/g) ?? []
    links.push({ name, altNames, master: / master (\S+)/.exec(line)?.[1] ?? null })
  }

  const files = new Map<string, string>()
  for (const [, path, line] of texts!.stdout.matchAll(/^([^:\n]+):(.*)/gm))
    files.set(`/${path}`, `${files.get(`/${path}`) ?? ''}${line}\n`)
  return { node, links, files }
}

/** For example "nic0 (in vmbr0), nic1, vmbr0". */
export function describeLinks(links: readonly NetworkLink[]): string {
  const shown = links.filter(({ name }) => name !== 'lo')
  return shown.map(({ name, master }) => (master === null ? name : `${name} (in ${master})`)).join(', ') || 'none'
}
