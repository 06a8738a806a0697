/** Transcripts of `quorate release`. */
import { mkdirSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { test } from 'uvu'
import { useAndClose } from '../../tools/closing.ts'
import { expectSuccess } from '../../tools/succeeded.ts'
import { buildGitLabFiles, startGitLab, type GitLab } from '../../deployment/labs/git-lab.ts'
import { refusalReply } from '../../deployment/scripted-hosts.ts'
import { connectToHosts } from './host-calls.ts'
import { startTranscript } from './transcript.ts'

const banner = 'banner: { title: A banner, hosts: [nodes], layer: monitoring, files: [/etc/motd.d/banner] }\n'
const files = buildGitLabFiles(['n1', 'n2', 'n3'], banner, { 'nodes/etc/motd.d/banner': 'managed\n' })

/** The deployment replaces a file on n1, which keeps the original. */
function withDeployedLab(use: (lab: GitLab) => Promise<void>): Promise<void> {
  return useAndClose(startGitLab(files), async (lab) => {
    const folder = join(lab.hosts.folder('n1'), 'etc/motd.d')
    mkdirSync(folder, { recursive: true })
    writeFileSync(join(folder, 'banner'), 'original\n')
    await lab.commit(files)
    await expectSuccess(lab.deploy({ adopt: true }))
    await use(lab)
  })
}

test('the release of a node matches its transcript', () =>
  withDeployedLab(async (lab) => {
    const { run, compareWith } = startTranscript(lab.repository.folder, lab.reach)
    await run('n1 has the original of a file that quorate has replaced.', 'release n1')
    await run('The same as JSON.', 'release n1 --json')
    await run('Only a minority of the nodes would remain.', 'release n1 n2 --apply', 4)
    await run('The release.', 'release n1 --apply')
    await run('A second run.', 'release n1 --apply')
    compareWith('release')
  }))

test('a release of all nodes that fails and is resumed matches its transcript', () =>
  withDeployedLab(async (lab) => {
    let isReadOnly = true
    const failure = refusalReply('cannot remove the boot guard: Read-only file system')
    const transport = connectToHosts(lab.hosts, ({ host, verb, args }) =>
      isReadOnly && host === 'n2' && verb === 'release' && args[0] === 'apply' ? failure : undefined,
    )
    const { run, compareWith } = startTranscript(lab.repository.folder, transport)
    await run('The disk of n2 is read-only.', 'release n1 n2 n3 --apply', 4)
    isReadOnly = false
    await run('The disk is writable again.', 'release n1 n2 n3 --apply --json')
    compareWith('release-resumed')
  }))

test.run()
