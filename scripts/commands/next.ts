/** `quorate next`: finds a free address, VMID, virtual router ID or port. */
import { relative, sep } from 'node:path'
import { nextFreeIpPerSubnet, nextFreePort, nextFreeVrrpRouterId, nextFreeVmid } from '../lib/analysis/next-free.ts'
import { parseAndValidateLab } from '../lib/definition/definition.ts'
import type { LabDraft } from '../lib/definition/resolve/draft.ts'
import { readLabSourceFiles } from '../lib/definition/read-sources.ts'
import type { ExitCode } from '../lib/failure.ts'
import type { TerminalOutput } from '../cli/terminal.ts'
import type { LabCommandOptions } from '../cli/options.ts'
import { printJsonLine } from '../cli/print-result.ts'
import { locateLab } from '../cli/lab-folder.ts'

export interface NextCommandOptions extends LabCommandOptions {
  /** Positional arguments: what to find ("address", "vmid", "vrid", "port"), then the network or service. */
  readonly positionals: readonly string[]
}

/** Prints one free value per line. Also works on a lab with errors. Throws a FailureError if nothing is free. */
export async function runNextCommand(
  { lab, json, positionals }: NextCommandOptions,
  terminal: TerminalOutput,
): Promise<ExitCode> {
  const { folder, repoRoot, renderers } = await locateLab(lab)
  const path = relative(repoRoot, folder).split(sep).join('/')
  const { draft } = parseAndValidateLab(readLabSourceFiles(folder), path, renderers)
  // The argument parser has already rejected any other value.
  const [what, scope] = positionals as [keyof typeof finders | 'vmid', string?]
  const free = what === 'vmid' ? [await findFreeVmid(draft, folder)] : finders[what](draft, scope)
  if (json) printJsonLine(terminal, { format: 1, what, of: scope ?? null, free })
  else terminal.out(`${free.join('\n')}\n`)
  return 0
}

/** Only this question needs git, which takes time to load. */
async function findFreeVmid(draft: LabDraft, folder: string): Promise<number> {
  const { listEarlierVmids } = await import('../lib/bundle/revisions/earlier-destructions.ts')
  return nextFreeVmid(draft, await listEarlierVmids(folder))
}

const finders = {
  address: nextFreeIpPerSubnet,
  vrid: (draft: LabDraft) => [nextFreeVrrpRouterId(draft)],
  port: (draft: LabDraft, scope?: string) => [nextFreePort(draft, scope)],
}
