/** `quorate next`: finds a free address, VMID, virtual router ID or port. */
import { relative, resolve, sep } from 'node:path'
import { nextFreeAddresses, nextFreePort, nextFreeRouterId, nextFreeVmid } from './lib/analysis/next-free.ts'
import { buildLabDefinition } from './lib/definition/definition.ts'
import type { DraftLab } from './lib/definition/resolve/draft.ts'
import { loadRenderers } from './lib/definition/load-renderers.ts'
import { readLabSources } from './lib/definition/read-sources.ts'
import type { ExitCode } from './lib/failure.ts'
import { findRepoRoot } from './lib/roots.ts'
import type { Terminal } from './cli/terminal.ts'
import type { LabCommandOptions } from './cli/options.ts'

export interface NextOptions extends LabCommandOptions {
  /** Positional arguments: what to find ("address", "vmid", "vrid", "port"), then the network or service. */
  readonly words: readonly string[]
}

/** Prints one free value per line. Also works on a lab with errors. Throws a FailureError if nothing is free. */
export async function next({ lab, json, words }: NextOptions, terminal: Terminal): Promise<ExitCode> {
  const folder = resolve(lab)
  const repoRoot = findRepoRoot(folder)
  const path = relative(repoRoot, folder).split(sep).join('/')
  const { draft } = buildLabDefinition(readLabSources(folder), path, await loadRenderers(repoRoot))
  // The argument parser has already rejected any other value.
  const [what, of] = words as [keyof typeof finders, string?]
  const free = finders[what](draft, of)
  terminal.out(json ? `${JSON.stringify({ format: 1, what, of: of ?? null, free })}\n` : `${free.join('\n')}\n`)
  return 0
}

const finders = {
  address: nextFreeAddresses,
  vmid: (draft: DraftLab) => [nextFreeVmid(draft)],
  vrid: (draft: DraftLab) => [nextFreeRouterId(draft)],
  port: (draft: DraftLab, of?: string) => [nextFreePort(draft, of)],
}
