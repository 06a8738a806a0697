/** Asks the origin where a branch is. It changes nothing in the clone. */
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { stat } from 'node:fs/promises'
import { text } from 'node:stream/consumers'

export type OriginAnswer =
  /** `commit` is null if the clone has no such remote, or the origin no such branch. */
  | { readonly kind: 'answered'; readonly commit: string | null }
  /** The origin is unreachable, or wants a password. */
  | { readonly kind: 'silent'; readonly hasJustFetched: boolean }

const timeoutMs = 20_000
const recentFetchMs = 3_600_000

/** Inside a hook, these name another repository. The others may be what the user's git needs to log in. */
const repositoryVariables = /^GIT_(?:DIR|WORK_TREE|COMMON_DIR|INDEX_FILE|OBJECT_DIRECTORY|NAMESPACE)$/

/** `fetchHead` is the path of the file FETCH_HEAD. */
export async function askOrigin(folder: string, branch: string, fetchHead: string): Promise<OriginAnswer> {
  const ref = `refs/heads/${branch}`
  const listing = await listRemoteRef(folder, ref)
  if (listing === null) return { kind: 'silent', hasJustFetched: await hasJustFetched(fetchHead) }

  // The pattern also matches the end of a longer name.
  const line = listing.split('\n').find((each) => each.endsWith(`\t${ref}`))
  return { kind: 'answered', commit: line?.split('\t')[0] ?? null }
}

/** Null if git fails. Unlike simple-git, this gives git a session without a terminal, so that ssh cannot prompt. */
async function listRemoteRef(folder: string, ref: string): Promise<string | null> {
  const inherited = Object.entries(process.env).filter(([name]) => !repositoryVariables.test(name))
  const noPrompts = {
    GIT_TERMINAL_PROMPT: '0',
    GIT_ASKPASS: '',
    SSH_ASKPASS_REQUIRE: 'never',
    GCM_INTERACTIVE: 'never',
  }
  const git = spawn('git', ['ls-remote', '--quiet', 'origin', ref], {
    cwd: folder,
    env: { ...Object.fromEntries(inherited), ...noPrompts },
    stdio: ['ignore', 'pipe', 'ignore'],
    detached: true,
    signal: AbortSignal.timeout(timeoutMs),
  })

  try {
    const [listing] = await Promise.all([text(git.stdout), once(git, 'close')])
    return git.exitCode === 0 ? listing : null
  } catch {
    git.stdout.destroy()
    return null
  }
}

/** A fetch that fails leaves the file empty. */
async function hasJustFetched(fetchHead: string): Promise<boolean> {
  const file = await stat(fetchHead).catch(() => null)
  return file !== null && file.size > 0 && Date.now() - file.mtimeMs < recentFetchMs
}
