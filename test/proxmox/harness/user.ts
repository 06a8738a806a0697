/** Simulates a user who edits a lab repository and runs quorate commands. */
import { execFileSync, spawn } from 'node:child_process'
import { once } from 'node:events'
import { readFileSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import * as assert from 'uvu/assert'
import { repositoryRoot } from '../../conventions/source-tree.ts'
import { createScratchFolder, writeLab, type ProxmoxNodes } from './nodes.ts'
import { printProgress } from './sequential-suite.ts'

export interface QuorateResult {
  readonly exit: number | null
  /** Standard output and standard error. */
  readonly output: string
  readonly stdout: string
}

export interface LabUser {
  readonly lab: string
  /** `exit` is the expected exit code, and null accepts any. The command is killed when `killAt` resolves. */
  quorate(line: string, exit?: number | null, killAt?: Promise<unknown>): Promise<QuorateResult>
  /** Writes the lab's files, removes those that are null, and commits. */
  commit(files?: Readonly<Record<string, string | null>>): void
  /** Runs a shell command in the repository. */
  readonly shell: (line: string) => void
  /** Runs the following commands with this checkout of quorate. */
  useCheckout(root: string): void
  /** Uses the SSH key that the nodes accept. */
  useKeyOf(nodes: ProxmoxNodes): void
  /** Pins the host keys shown on the nodes' consoles, and uses the SSH key that the nodes accept. */
  trust(nodes: ProxmoxNodes): Promise<void>
  /** Runs `deploy --apply`, which must succeed, and checks that a second run has nothing to do. */
  deploy(options?: string): Promise<QuorateResult>
}

const commandsThatLogIn = [
  'deploy',
  'drift',
  'import',
  'keep',
  'maintenance',
  'pull',
  'rebuild',
  'replace',
  'restore',
  'restore-test',
  'shutdown',
  'startup',
  'status',
  'upkeep',
]

/**
 * `init` has the options for "quorate init". With null, the repository starts empty. `servers` are the nodes that
 * "init --server" logs in to. `checkout` is the version of quorate that the user starts with.
 */
export async function createLabUser(
  init: string | null,
  servers?: ProxmoxNodes,
  checkout = repositoryRoot,
): Promise<LabUser> {
  const home = await createScratchFolder('home')
  const repository = join(home, 'my-lab')
  const lab = join(repository, 'lab')
  const identity = join(home, 'identity')
  const author = { GIT_AUTHOR_NAME: 'test', GIT_AUTHOR_EMAIL: 'test@example.org' }
  const committer = { GIT_COMMITTER_NAME: 'test', GIT_COMMITTER_EMAIL: 'test@example.org' }
  const env = { PATH: process.env['PATH'], HOME: home, ...author, ...committer }
  const git = (...args: readonly string[]) => execFileSync('git', args, { cwd: repository, env, stdio: 'ignore' })

  const quorate: LabUser['quorate'] = async (line, expected = 0, killAt) => {
    const args = line.split(' ').filter((word) => word !== '')
    const login = commandsThatLogIn.includes(args[0] ?? '') || args.includes('--server') ? ['--identity', identity] : []
    const cwd = args[0] === 'init' ? home : repository
    printProgress(`$ quorate ${line}`)
    const child = spawn(process.execPath, [join(checkout, 'scripts/launcher.js'), ...args, ...login], {
      cwd,
      env,
    })
    let [output, stdout] = ['', '']
    const collect = (chunk: Buffer) => {
      output += chunk.toString()
      if (!args.includes('--json')) process.stderr.write(chunk)
    }
    void killAt?.then(() => child.kill('SIGKILL'))
    child.stdout.on('data', (chunk: Buffer) => (stdout += chunk.toString())).on('data', collect)
    child.stderr.on('data', collect)
    const [exit] = (await once(child, 'close')) as [number | null]
    if (expected !== null) assert.is(exit, expected, `quorate ${line}: ${output.slice(-1500)}`)
    return { exit, output, stdout }
  }

  const useKeyOf = (nodes: ProxmoxNodes) => writeFileSync(identity, nodes.twin.privateKey, { mode: 0o600 })
  if (servers !== undefined) {
    useKeyOf(servers)
    // ssh-copy-id has recorded the host keys.
    writeLab(home, { '.ssh/known_hosts': servers.twin.knownHosts })
  }
  if (init === null) execFileSync('git', ['init', '--quiet', repository], { env })
  else await quorate(`init my-lab ${init}`)
  return {
    lab,
    quorate,
    commit(files = {}) {
      for (const [path, text] of Object.entries(files)) {
        if (text === null) rmSync(join(lab, path))
        else writeLab(lab, { [path]: text })
      }
      git('add', '--all')
      git('commit', '--allow-empty', '--message', 'Change the lab')
    },
    shell: (line) => void execFileSync('bash', ['-euc', line], { cwd: repository, env, stdio: 'pipe' }),
    useCheckout: (root) => void (checkout = root),
    useKeyOf,
    async trust(nodes) {
      useKeyOf(nodes)
      const pin = async (node: string) =>
        `${node}=${(await nodes.sh(node, 'ssh-keygen -lf /etc/ssh/ssh_host_ed25519_key.pub')).split(' ')[1]}`
      await quorate(`trust ${(await Promise.all(nodes.names.map(pin))).join(' ')}`)
    },
    async deploy(options = '') {
      const result = await quorate(`deploy --apply ${options}`)
      assert.match((await quorate('deploy --apply')).output, 'nothing to do, so nothing was written')
      return result
    },
  }
}

/** The content that a page of the manual writes to this path with a here-document. */
export function manualExample(page: string, path: string): string {
  const [, rest] = readFileSync(join(repositoryRoot, 'docs', page), 'utf8').split(`cat >${path} <<'END'\n`)
  const block = rest?.split(/^END$/m)[0]
  assert.ok(block, `docs/${page} does not write ${path}`)
  return block
}
