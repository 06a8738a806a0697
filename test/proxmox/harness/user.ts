/** A user with a lab repository, who edits it and types quorate's commands. */
import { execFileSync, spawn } from 'node:child_process'
import { once } from 'node:events'
import { readFileSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import * as assert from 'uvu/assert'
import { top } from '../../house/source-tree.ts'
import { scratchFolder, writeLab, type Nodes } from './nodes.ts'

export interface Result {
  readonly exit: number | null
  /** Standard output and standard error. */
  readonly output: string
  readonly stdout: string
}

export interface User {
  readonly lab: string
  /** `exit`: what the command has to end with; null accepts anything. `killAt`: it is killed when this resolves. */
  quorate(line: string, exit?: number | null, killAt?: Promise<unknown>): Promise<Result>
  /** Writes files of the lab, or removes those that are null, and commits. */
  commit(files?: Readonly<Record<string, string | null>>): void
  /** Takes the SSH key that the nodes accept. */
  useKeyOf(nodes: Nodes): void
  /** Pins the keys that the nodes' consoles show, and takes the SSH key that they accept. */
  trust(nodes: Nodes): Promise<void>
  /** `deploy --apply`, which has to succeed; a second run then has to have nothing to do. */
  deploy(options?: string): Promise<Result>
}

const verbsThatLogIn = ['deploy', 'drift', 'import', 'replace', 'restore-test', 'status', 'upkeep']

/** `init`: the options of "quorate init". Null starts with an empty repository. */
export async function newUser(init: string | null): Promise<User> {
  const home = await scratchFolder('home')
  const repository = join(home, 'my-lab')
  const lab = join(repository, 'lab')
  const identity = join(home, 'identity')
  const author = { GIT_AUTHOR_NAME: 'test', GIT_AUTHOR_EMAIL: 'test@example.org' }
  const committer = { GIT_COMMITTER_NAME: 'test', GIT_COMMITTER_EMAIL: 'test@example.org' }
  const env = { PATH: process.env['PATH'], HOME: home, ...author, ...committer }
  const git = (...words: readonly string[]) => execFileSync('git', words, { cwd: repository, env, stdio: 'ignore' })

  const quorate: User['quorate'] = async (line, expected = 0, killAt) => {
    const words = line.split(' ').filter((word) => word !== '')
    const login = verbsThatLogIn.includes(words[0] ?? '') ? ['--identity', identity] : []
    const cwd = words[0] === 'init' ? home : repository
    process.stderr.write(`$ quorate ${line}\n`)
    const child = spawn(process.execPath, [join(top, 'scripts/launcher.js'), ...words, ...login], { cwd, env })
    let [output, stdout] = ['', '']
    const hear = (chunk: Buffer) => {
      output += chunk.toString()
      if (!words.includes('--json')) process.stderr.write(chunk)
    }
    void killAt?.then(() => child.kill('SIGKILL'))
    child.stdout.on('data', (chunk: Buffer) => (stdout += chunk.toString())).on('data', hear)
    child.stderr.on('data', hear)
    const [exit] = (await once(child, 'close')) as [number | null]
    if (expected !== null) assert.is(exit, expected, `quorate ${line}: ${output.slice(-1500)}`)
    return { exit, output, stdout }
  }

  const useKeyOf = (nodes: Nodes) => writeFileSync(identity, nodes.twin.privateKey, { mode: 0o600 })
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
    useKeyOf,
    async trust(nodes) {
      useKeyOf(nodes)
      const pin = async (node: string) =>
        `${node}=${(await nodes.sh(node, 'ssh-keygen -lf /etc/ssh/ssh_host_ed25519_key.pub')).split(' ')[1]}`
      await quorate(`trust ${(await Promise.all(nodes.names.map(pin))).join(' ')}`)
    },
    async deploy(options = '') {
      const result = await quorate(`deploy --apply ${options}`)
      assert.match((await quorate('deploy --apply')).output, 'nothing has to be done, and nothing was written')
      return result
    },
  }
}

/** The first YAML block of a page of the manual that begins with this line. */
export function exampleIn(page: string, firstLine: string): string {
  const blocks = readFileSync(join(top, 'docs', page), 'utf8').split(/^```(?:yaml)?\n/m)
  const block = blocks.find((text) => text.startsWith(`${firstLine}\n`))
  assert.ok(block, `docs/${page} has no example "${firstLine}"`)
  return block
}
