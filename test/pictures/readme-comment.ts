/** Produces the review comment for the guest in the README. */
import { execFileSync } from 'node:child_process'
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { initOptions } from '../docs/first-day.ts'
import { readPage } from '../docs/manual.ts'
import { quorate } from '../docs/typing.ts'

async function succeed(...args: readonly string[]): Promise<string> {
  const { exit, said, out } = await quorate(args)
  if (exit !== 0) throw new Error(said)
  return out
}

/** Adds the guest to a new lab in `folder`, and returns the comment's Markdown. */
export async function reviewReadmeExample(folder: string): Promise<string> {
  const [, guest, path] = /^```yaml\n(# (lab\/guests\/\S+)\n[^`]*)/m.exec(readPage('README.md')) ?? []
  if (guest === undefined || path === undefined) throw new Error('README.md has no YAML block with a guest')
  const repository = join(folder, 'my-lab')
  await succeed('init', repository, ...initOptions('Three nodes').split(' '))
  const git = ['-C', repository, '-c', 'user.name=you', '-c', 'user.email=you@localhost']
  execFileSync('git', [...git, 'add', '-A'])
  execFileSync('git', [...git, 'commit', '-m', 'Create the lab'])
  writeFileSync(join(repository, path), guest)
  const here = process.cwd()
  process.chdir(repository)
  try {
    return await succeed('comment', '--dry-run', '--base', 'HEAD')
  } finally {
    process.chdir(here)
  }
}
