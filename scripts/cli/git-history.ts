/** Looks up the hosts' deployed commits in the lab's git repository. */
import { relative, sep } from 'node:path'
import type { Renderer } from '../../renderers/renderer.ts'
import { renderLabOrThrow } from '../lib/bundle/load-lab.ts'
import { listEarlierGuestNames, type GuestNameHistory } from '../lib/bundle/guests/guest-renames.ts'
import { createCheckout, type Checkout } from '../lib/bundle/revisions/checkout.ts'
import { quoratePackageRoot, findRepoRoot } from '../lib/roots.ts'
import { openGitRepository, unshallowAdvice } from '../lib/bundle/revisions/git.ts'
import type { LabHistory } from '../lib/procedures/status/drift.ts'
import type { TerminalOutput } from './terminal.ts'
import { printWarning } from './print-result.ts'

/** `folder` is the lab. Returns an empty object outside a repository, and before its first commit. */
export async function openCheckout(
  folder: string,
  renderers: readonly Renderer[],
): Promise<{ readonly checkout?: Checkout }> {
  const repoRoot = findRepoRoot(folder)
  const git = await openGitRepository(repoRoot)
  if (git === null) return {}
  const [head, deployed] = await Promise.all([git.head(), git.deployedCommit()])
  if (head === null) return {}

  const labPath = relative(repoRoot, folder).split(sep).join('/')
  const render = (lab: string) =>
    renderLabOrThrow(lab, findRepoRoot(lab), renderers, { note: () => {}, colour: false }, { isLenient: true })
  const request = { repoRoot, git, labPath, packageRoot: quoratePackageRoot, lab: '', render }
  return { checkout: createCheckout(git, head, { deployed }, request) }
}

/** `folder` is the lab. git runs only once a name is asked for. */
export function openGuestNameHistory(folder: string): Required<GuestNameHistory> {
  const readPatches = async () => {
    const git = await openGitRepository(folder)
    return git === null || (await git.head()) === null ? [] : await git.addedAndDeletedFiles('guests')
  }
  let patches: Promise<readonly string[]> | undefined
  return { listEarlierNames: async (guest) => listEarlierGuestNames(await (patches ??= readPatches()), guest) }
}

/** For `status` and `drift`. Warns once if a shallow clone lacks a commit that they compare a host with. */
export async function openGitHistory(
  folder: string,
  renderers: readonly Renderer[],
  terminal: Pick<TerminalOutput, 'note' | 'printedWarnings'>,
): Promise<LabHistory> {
  const { checkout } = await openCheckout(folder, renderers)
  if (checkout === undefined) return {}

  const warnIfShallow = async () => {
    if (await checkout.isShallow())
      printWarning(terminal, `quorate cannot check whether a host is behind, because ${unshallowAdvice}`)
  }
  let warning: Promise<void> | undefined
  const render = async (commit: string) => {
    const rendering = await checkout.render(commit)
    if (rendering === null) await (warning ??= warnIfShallow())
    return rendering
  }
  return { ...openGuestNameHistory(folder), checkout: { ...checkout, render } }
}
