/** `quorate next`: finds a free address, VMID, virtual router ID or port. */
import { relative, sep } from 'node:path'
import { nextFreeIpPerSubnet, nextFreePort, nextFreeVrrpRouterId, nextFreeVmid } from '../lib/analysis/next-free.ts'
import { parseAndValidateLab } from '../lib/definition/definition.ts'
import { asMap } from '../../renderers/shared/collections.ts'
import { formatTruncatedList, inflect } from '../../renderers/shared/words.ts'
import { hasNoErrors, type DefinitionFile } from '../lib/definition/file-kind.ts'
import type { LabDraft } from '../lib/definition/resolve/draft.ts'
import { readLabSourceFiles } from '../lib/definition/read-sources.ts'
import type { ExitCode } from '../lib/failure.ts'
import type { TerminalOutput } from '../cli/terminal.ts'
import type { LabCommandOptions } from '../cli/options.ts'
import { printJsonLine, printWarning } from '../cli/print-result.ts'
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
  const { draft, definitionFiles: files } = parseAndValidateLab(readLabSourceFiles(folder), path, renderers)
  // The argument parser has already rejected any other value.
  const [what, scope] = positionals as [keyof typeof finders, string?]
  const free = await finders[what]({ draft, files, folder, scope, terminal })
  warnAboutUnreadFiles(terminal, files)
  if (json) printJsonLine(terminal, { format: 1, what, of: scope ?? null, free })
  else terminal.out(`${free.join('\n')}\n`)
  return 0
}

function warnAboutUnreadFiles(terminal: TerminalOutput, files: readonly DefinitionFile[]): void {
  const paths = files.flatMap((file) => (hasNoErrors(file) ? [] : file.path))
  if (paths.length === 0) return
  const errors = `${formatTruncatedList(paths, 3)} ${inflect(paths, 'has an error', 'have errors')}`
  printWarning(terminal, `${errors}, so this value may be in use there; run "quorate check" for details`)
}

interface Search {
  readonly draft: LabDraft
  readonly files: readonly DefinitionFile[]
  readonly folder: string
  readonly scope: string | undefined
  readonly terminal: TerminalOutput
}

/** Not every question needs git, which takes time to load. */
const loadHistory = () => import('../lib/bundle/revisions/earlier-destructions.ts')

const finders = {
  async address({ draft, folder, scope, terminal }: Search) {
    const earlier = await (await loadHistory()).listEarlierAddresses(folder)
    const free = nextFreeIpPerSubnet(draft, scope, earlier)
    for (const ip of free.filter((each) => earlier.includes(each)))
      printWarning(terminal, `only addresses of earlier guests are left; check that none still runs with ${ip}`)
    return free
  },
  async vmid({ draft, files, folder }: Search) {
    const earlier = await (await loadHistory()).listEarlierVmids(folder)
    // The draft lacks the guests whose files have errors.
    const written = files.map(({ value }) => Number(asMap(value)['vmid'])).filter(Number.isSafeInteger)
    return [nextFreeVmid(draft, [...earlier, ...written])]
  },
  vrid: ({ draft }: Search) => [nextFreeVrrpRouterId(draft)],
  port: ({ draft, scope }: Search) => [nextFreePort(draft, scope)],
}
