/** `quorate keep`: saves an encrypted copy of what is needed to rebuild the nodes, outside the lab. */
import { join, resolve } from 'node:path'
import { sortedKeys } from './lib/bundle/canonical.ts'
import { requireRendering } from './lib/bundle/lab-rendering.ts'
import { keepingOf } from './lib/definition/resolve/keeping.ts'
import { loadRenderers } from './lib/definition/registry.ts'
import { harmless } from './lib/definition/shown.ts'
import { readSources } from './lib/definition/source.ts'
import { waysTo } from './lib/deployment/ssh/addresses.ts'
import { FailureError, type Exit } from './lib/failure.ts'
import { dueNodes, keepFile, keptFiles } from './lib/inventory/node-copies/kept-files.ts'
import { keptHost } from './lib/inventory/node-copies/kept-host.ts'
import { repoRootOf } from './lib/roots.ts'
import { copiesRule, sealerFor } from './lib/secrets/seal.ts'
import { overSsh, type Reach } from './cli/reach.ts'
import type { Terminal } from './cli/terminal.ts'
import type { HostOptions } from './cli/options.ts'

export interface KeepOptions extends HostOptions {
  /** The folder for the copies. */
  readonly to: string
  /** Nodes whose newest copy is young enough, too. */
  readonly now: boolean
}

/** 0: every node has a copy that is young enough. Throws a FailureError that names the nodes that gave none, after all were asked. */
export async function keep(options: KeepOptions, terminal: Terminal, reach: Reach = overSsh): Promise<Exit> {
  const lab = resolve(options.lab)
  const repoRoot = repoRootOf(lab)
  const report = { note: (text: string) => terminal.note(text), colour: terminal.colour, warnings: false }
  const rendering = await requireRendering(lab, repoRoot, await loadRenderers(repoRoot), report)
  const seal = await sealerFor(await copiesRule(lab, repoRoot))
  const { hours, copies } = keepingOf(readSources(lab))
  const folder = resolve(options.to)
  const before = await keptFiles(folder)
  const nodes = Object.values(rendering.hosts).filter(({ kind }) => kind === 'node')
  const names = nodes.map(({ host }) => host)
  const due = options.now ? names : dueNodes(names, before, reach.clock.now(), hours)
  const connect = due.length === 0 ? null : await reach.connect(waysTo(rendering, {}), { ...options, lab })
  const kept: Record<string, string> = {}
  const failures: FailureError[] = []
  for (const { host, way } of nodes) {
    if (connect === null || !due.includes(host)) continue
    try {
      const remote = await connect(host, way)
      const archive = await keptHost(host, remote).finally(() => remote.close())
      kept[host] = await keepFile(folder, host, reach.clock.now(), await seal(archive), copies)
    } catch (error) {
      if (!(error instanceof FailureError)) throw error
      failures.push(error)
    }
  }
  const document = keepDocument(rendering.lab, folder, names, { ...newestOf(before), ...kept }, Object.keys(kept))
  terminal.out(options.json ? `${JSON.stringify(sortedKeys(document), null, 2)}\n` : keepText(document))
  if (failures.length > 0) throw together(failures)
  return 0
}

function together(failures: readonly FailureError[]): FailureError {
  const each = (key: 'what' | 'where' | 'next') => [...new Set(failures.map(({ failure }) => failure[key]))]
  const [what, where, next] = [each('what').join('; '), each('where').join(', '), each('next').join('; ')]
  return new FailureError(
    {
      code: failures[0]?.failure.code ?? 'node-backup-failed',
      what,
      where,
      now: 'their older copies are as they were',
      next,
    },
    4,
    { cause: failures[0] },
  )
}

/** What --json prints. */
export function keepDocument(
  lab: string,
  folder: string,
  nodes: readonly string[],
  newest: Readonly<Record<string, string>>,
  fresh: readonly string[],
) {
  const each = nodes.map((node) => [node, { newest: newest[node] ?? null, isNew: fresh.includes(node) }] as const)
  return { format: 1, lab, folder, nodes: Object.fromEntries(each) }
}

function keepText({ folder, nodes }: ReturnType<typeof keepDocument>): string {
  const lines = Object.entries(nodes).map(([node, { newest, isNew }]) => {
    if (newest === null) return `${node}  has no copy`
    return `${node}  ${isNew ? 'copied' : 'newest copy'}: ${join(folder, newest)}`
  })
  return `${lines.map(harmless).join('\n')}\n`
}

function newestOf(files: Awaited<ReturnType<typeof keptFiles>>): Readonly<Record<string, string>> {
  return Object.fromEntries(files.toReversed().map(({ node, name }) => [node, name]))
}
