/** Produces the review comment for the guest in the README. */
import { execFileSync } from 'node:child_process'
import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { parse, stringify } from 'yaml'
import { readPage } from '../docs/manual.ts'
import { quorate } from '../docs/typing.ts'
import { writeSopsText } from '../secrets/sops-writer.ts'

const shapes = {
  rented: ['--node', 'pve1=198.51.100.11/24', 'pve2=203.0.113.12/24', 'pve3=192.0.2.13/24'],
  lan: ['--shape', 'lan', '--node', 'pve1=192.168.1.11/24', 'pve2=192.168.1.12/24', 'pve3=192.168.1.13/24'],
}

/** What the README's guest needs from services/proxmox.yaml. */
const storageSettings = {
  storage: {
    'local-zfs': { zfspool: 'rpool/data', content: ['images', 'rootdir'] },
    safe: { pbs: { server: 'backup.example.com', datastore: 'vms', username: 'lab@pbs' }, content: ['backup'] },
  },
  backups: { storage: 'safe' },
}

/** A secrets.yaml for that storage, without which the comment would say that the lab cannot be deployed. */
export const storageSecrets = writeSopsText([['proxmox', [['storage', [['safe', [['password', 'made up']]]]]]]])

async function succeed(...args: readonly string[]): Promise<string> {
  const { exit, said, out } = await quorate(args)
  if (exit !== 0) throw new Error(said)
  return out
}

/** Adds the guest to a new lab in `folder`, and returns the comment's Markdown up to its first section. */
export async function reviewReadmeExample(folder: string): Promise<string> {
  const [, guest, path] = /^```yaml\n(# (lab\/guests\/\S+)\n[^`]*)/m.exec(readPage('README.md')) ?? []
  if (guest === undefined || path === undefined) throw new Error('README.md has no YAML block with a guest')
  const repository = join(folder, 'my-lab')
  await succeed('init', repository, ...shapes[/\blan\b/.test(guest) ? 'lan' : 'rented'])
  const proxmox = join(repository, 'lab/services/proxmox.yaml')
  writeFileSync(proxmox, stringify({ ...(parse(readFileSync(proxmox, 'utf8')) as object), ...storageSettings }))
  writeFileSync(join(repository, 'lab/secrets.yaml'), storageSecrets)
  const git = ['-C', repository, '-c', 'user.name=you', '-c', 'user.email=you@localhost']
  execFileSync('git', [...git, 'add', '-A'])
  execFileSync('git', [...git, 'commit', '-m', 'Create the lab'])
  writeFileSync(join(repository, path), guest)
  const here = process.cwd()
  process.chdir(repository)
  try {
    const comment = await succeed('comment', '--dry-run', '--base', 'HEAD')
    return comment.split(/^#### /m)[0] ?? ''
  } finally {
    process.chdir(here)
  }
}
