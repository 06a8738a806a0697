/** The host script does not overwrite a file that has changed since the deployer inspected it, at whatever moment that happens. */
import { rmSync, symlinkSync } from 'node:fs'
import { join } from 'node:path'
import { lookAt } from '../../../../scripts/lib/deployment/state/inspect.ts'
import { beforeSwap, sha } from '../../local-host.ts'
import {
  after,
  armed,
  file,
  fileLine,
  intercept,
  newFile,
  path,
  program,
  refusalSuite,
  staged,
  type Setup,
} from './refusal-cases.ts'

const { test, refuses } = refusalSuite('host script: changed files')

const root = '"$QUORATE_ROOT"'
const other = '/etc/web/other.conf'
const activate = 'activate g1'

/** Replaces a file with a symlink to the same content. */
const linked =
  (at: string): Setup =>
  (host) => {
    host.write('/target', 'old\n')
    rmSync(join(host.root, at))
    symlinkSync(join(host.root, 'target'), join(host.root, at))
  }

refuses('a file that has appeared since it was inspected is not staged', {
  given: [after('open', 'g1')],
  call: ['stage g1', fileLine({ op: 'remove', expect: 'absent' })],
  says: `changed: ${path} changed since it was inspected`,
})

refuses('a file that has become a symlink since it was inspected is not staged', {
  given: [after('open', 'g1'), linked(path)],
  call: ['stage g1', fileLine({ op: 'remove' })],
  says: `changed: ${path} changed since it was inspected`,
})

refuses('no file is replaced if one of them has become a symlink since it was staged', {
  given: [file(other, 'old\n'), ...armed({ files: [newFile, { ...newFile, path: other }] }), linked(other)],
  call: activate,
  says: `changed: ${other} changed since it was staged`,
})

refuses('a file that becomes a symlink at the last moment is not replaced', {
  given: [...armed(), file('/target', 'old\n'), intercept('perl', '*', `ln -sf ${root}/target ${root}${path}`)],
  call: activate,
  says: `changed: ${path} changed since it was staged`,
})

refuses('a file that has appeared since it was staged is not replaced', {
  given: [(host) => rmSync(join(host.root, path)), ...armed({ files: [{ ...newFile, expect: 'absent' }] }), file(path)],
  call: activate,
  says: `changed: ${path} changed since it was staged`,
})

refuses('a file that was edited since it was staged is not removed', {
  given: [...armed({ files: [{ ...newFile, op: 'remove' }] }), file(path, 'edited\n')],
  call: activate,
  says: `changed: ${path} changed since it was staged`,
})

refuses('a step stops if a file that it shares with others is edited at the last moment', {
  given: [
    ...armed({ files: [{ ...newFile, amongOthers: true }] }),
    (host) => beforeSwap(host, 'open my $file, ">", $place; print $file "edited"; close $file'),
  ],
  call: activate,
  says: `changed: ${path} changed since it was staged`,
  changes: { content: 'new\n' },
})

const shared = '/etc/pve/web.cfg'

refuses('a file in /etc/pve that is edited while it is being written is reported as a concurrent change', {
  given: [
    file('/etc/pve/.version'),
    file(shared, 'old\n'),
    ...armed({ files: [{ ...newFile, path: shared, store: 'pmxcfs' }] }),
    intercept(
      'sync',
      '*/journal*',
      `! grep -q 'file 0 begin' ${root}/var/lib/quorate/generations/g1/journal || echo edited >${root}${shared}`,
    ),
  ],
  call: activate,
  says: `shared: ${shared} changed since it was staged`,
})

const guest = '/etc/pve/nodes/n1/lxc/100.conf'

const stageMoreMemory: Setup = async (host) => {
  const found = (await lookAt('host', host.session, [guest])).paths[guest]
  const source = 'memory: 1024\n'
  const expect = found?.kind === 'file' ? found.content : 'absent'
  const change = { path: guest, store: 'pmxcfs', expect, source: Buffer.from(source), hash: sha(source) } as const
  await staged({ files: [{ ...newFile, ...change }] })(host)
}

refuses('an option of a guest that was edited since it was staged is not overwritten', {
  given: [
    file('/etc/pve/.version'),
    file('/etc/hostname', 'n1\n'),
    file(guest, 'memory: 512\n'),
    program('pct', 'exit 0'),
    stageMoreMemory,
    after('arm', 'g1', '600'),
    file(guest, 'memory: 768\n'),
  ],
  call: activate,
  says: `shared: ${guest} changed since it was staged`,
})

test.run()
