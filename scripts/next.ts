/** `quorate next`: what is free for a new host, network or router. */
import { relative, resolve, sep } from 'node:path'
import { nextAddresses, nextPort, nextRouterId, nextVmid } from './lib/analysis/next-free.ts'
import { define } from './lib/definition/definition.ts'
import type { Draft } from './lib/definition/resolve/draft.ts'
import { loadRenderers } from './lib/definition/registry.ts'
import { readSources } from './lib/definition/source.ts'
import type { Exit } from './lib/failure.ts'
import { repoRootOf } from './lib/roots.ts'
import type { Terminal } from './cli/terminal.ts'
import type { LabOptions } from './cli/options.ts'

export interface NextOptions extends LabOptions {
  /** What is wanted ("address", "vmid", "vrid", "port"), and of which network or service. */
  readonly words: readonly string[]
}

/** Prints each free one on a line of its own; a lab with mistakes is asked as well. Throws a FailureError where none is free. */
export async function next({ lab, json, words }: NextOptions, terminal: Terminal): Promise<Exit> {
  const folder = resolve(lab)
  const repoRoot = repoRootOf(folder)
  const path = relative(repoRoot, folder).split(sep).join('/')
  const { draft } = define(readSources(folder), path, await loadRenderers(repoRoot))
  // The command line takes no other words.
  const [what, of] = words as [keyof typeof kinds, string?]
  const free = kinds[what](draft, of)
  terminal.out(json ? `${JSON.stringify({ format: 1, what, of: of ?? null, free })}\n` : `${free.join('\n')}\n`)
  return 0
}

const kinds = {
  address: nextAddresses,
  vmid: (draft: Draft) => [nextVmid(draft)],
  vrid: (draft: Draft) => [nextRouterId(draft)],
  port: (draft: Draft, of?: string) => [nextPort(draft, of)],
}
