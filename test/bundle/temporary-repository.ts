/** A real git repository in a temporary folder. */
import { execFileSync } from 'node:child_process'
import { mkdir, mkdtemp, readFile, realpath, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import { suite } from 'uvu'

export interface TemporaryRepository {
  /** An absolute path without symbolic links. */
  readonly folder: string
  /** Runs git in the repository and returns its standard output. */
  git(...args: readonly string[]): string
  /** `files` maps paths to contents. */
  write(files: Readonly<Record<string, string>>): Promise<void>
  read(path: string): Promise<string>
  /** Writes the files, commits everything and returns the commit hash. */
  commit(files: Readonly<Record<string, string>>): Promise<string>
  remove(): Promise<void>
}

/** Creates an empty repository on the branch "main". The user's git configuration is ignored. */
export async function createTemporaryRepository(): Promise<TemporaryRepository> {
  const folder = await realpath(await mkdtemp(join(tmpdir(), 'quorate-test-')))
  const identity = ['-c', 'user.name=Test', '-c', 'user.email=test@example.net', '-c', 'commit.gpgsign=false']
  const env = { PATH: process.env['PATH'], HOME: folder, GIT_CONFIG_NOSYSTEM: '1' }
  const git = (...args: readonly string[]) =>
    execFileSync('git', [...identity, ...args], { cwd: folder, env, encoding: 'utf8', stdio: 'pipe' })
  git('init', '-q', '-b', 'main')
  const write = async (files: Readonly<Record<string, string>>) => {
    for (const [path, text] of Object.entries(files)) {
      await mkdir(dirname(join(folder, path)), { recursive: true })
      await writeFile(join(folder, path), text)
    }
  }
  return {
    folder,
    git,
    write,
    read: async (path) => readFile(join(folder, path), 'utf8'),
    async commit(files) {
      await write(files)
      git('add', '--all')
      git('commit', '-q', '--allow-empty', '-m', 'change')
      return git('rev-parse', 'HEAD').trim()
    },
    remove: async () => rm(folder, { recursive: true, force: true }),
  }
}

/** Creates a suite in which each test gets a repository without commits. */
export function suiteWithRepository(title: string) {
  const test = suite<{ repository: TemporaryRepository }>(title)
  test.before.each(async (context) => void (context.repository = await createTemporaryRepository()))
  test.after.each(({ repository }) => repository.remove())
  return test
}
