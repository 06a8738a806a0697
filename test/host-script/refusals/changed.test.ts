/** The host script does not overwrite a file that has changed since the deployer inspected it, at whatever moment that happens. */
import { rmSync, symlinkSync } from 'node:fs'
import { join } from 'node:path'
import { inspectFilesOnHost } from '../../../scripts/lib/hosts/state/inspect.ts'
import { injectBeforeSwap, contentSha256 } from '../../deployment/local-host.ts'
import {
  givenCall,
  givenArmed,
  givenFile,
  stagedFileLine,
  givenProgramHook,
  newStagedFile,
  managedFilePath,
  givenProgram,
  refusalSuite,
  givenStaged,
  type HostSetup,
} from './refusal-cases.ts'

const { test, refuses } = refusalSuite('host script: changed files')

const root = '"$QUORATE_ROOT"'
const other = '/etc/web/other.conf'
const activate = 'activate g1'

/** Replaces a file with a symlink to the same content. */
const linked =
  (at: string): HostSetup =>
  (host) => {
    host.write('/target', 'old\n')
    rmSync(join(host.root, at))
    symlinkSync(join(host.root, 'target'), join(host.root, at))
  }

refuses('a file that has appeared since it was inspected is not staged', {
  given: [givenCall('open', 'g1')],
  call: ['stage g1', stagedFileLine({ op: 'remove', expect: 'absent' })],
  says: `changed: ${managedFilePath} changed since it was inspected`,
})

refuses('a file that has become a symlink since it was inspected is not staged', {
  given: [givenCall('open', 'g1'), linked(managedFilePath)],
  call: ['stage g1', stagedFileLine({ op: 'remove' })],
  says: `changed: ${managedFilePath} changed since it was inspected`,
})

refuses('no file is replaced if one of them has become a symlink since it was staged', {
  given: [
    givenFile(other, 'old\n'),
    ...givenArmed({ files: [newStagedFile, { ...newStagedFile, path: other }] }),
    linked(other),
  ],
  call: activate,
  says: `changed: ${other} changed since it was staged`,
})

refuses('a file that becomes a symlink at the last moment is not replaced', {
  given: [
    ...givenArmed(),
    givenFile('/target', 'old\n'),
    givenProgramHook('perl', '*', `ln -sf ${root}/target ${root}${managedFilePath}`),
  ],
  call: activate,
  says: `changed: ${managedFilePath} changed since it was staged`,
})

refuses('a file that has appeared since it was staged is not replaced', {
  given: [
    (host) => rmSync(join(host.root, managedFilePath)),
    ...givenArmed({ files: [{ ...newStagedFile, expectedHash: 'absent' }] }),
    givenFile(managedFilePath),
  ],
  call: activate,
  says: `changed: ${managedFilePath} changed since it was staged`,
})

refuses('a file that was edited since it was staged is not removed', {
  given: [...givenArmed({ files: [{ ...newStagedFile, op: 'remove' }] }), givenFile(managedFilePath, 'edited\n')],
  call: activate,
  says: `changed: ${managedFilePath} changed since it was staged`,
})

refuses('a step stops if a file that it shares with others is edited at the last moment', {
  given: [
    ...givenArmed({ files: [{ ...newStagedFile, isCoManaged: true }] }),
    (host) => injectBeforeSwap(host, 'open my $file, ">", $place; print $file "edited"; close $file'),
  ],
  call: activate,
  says: `changed: ${managedFilePath} changed since it was staged`,
  changes: { content: 'new\n' },
})

const shared = '/etc/pve/web.cfg'

refuses('a file in /etc/pve that is edited while it is being written is reported as a concurrent change', {
  given: [
    givenFile('/etc/pve/.version'),
    givenFile(shared, 'old\n'),
    ...givenArmed({ files: [{ ...newStagedFile, path: shared, store: 'pmxcfs' }] }),
    givenProgramHook(
      'sync',
      '*/journal*',
      `! grep -q 'file 0 begin' ${root}/var/lib/quorate/generations/g1/journal || echo edited >${root}${shared}`,
    ),
  ],
  call: activate,
  says: `shared: ${shared} changed since it was staged`,
})

const guest = '/etc/pve/nodes/n1/lxc/100.conf'

const stageMoreMemory: HostSetup = async (host) => {
  const found = (await inspectFilesOnHost('host', host.session, [guest])).paths[guest]
  const source = 'memory: 1024\n'
  const expectedHash = found?.kind === 'file' ? found.content : 'absent'
  const change = {
    path: guest,
    store: 'pmxcfs',
    expectedHash,
    source: Buffer.from(source),
    hash: contentSha256(source),
  } as const
  await givenStaged({ files: [{ ...newStagedFile, ...change }] })(host)
}

refuses('an option of a guest that was edited since it was staged is not overwritten', {
  given: [
    givenFile('/etc/pve/.version'),
    givenFile('/etc/hostname', 'n1\n'),
    givenFile(guest, 'memory: 512\n'),
    givenProgram('pct', 'exit 0'),
    stageMoreMemory,
    givenCall('arm', 'g1', '600'),
    givenFile(guest, 'memory: 768\n'),
  ],
  call: activate,
  says: `shared: ${guest} changed since it was staged`,
})

test.run()
