/** Runs the checks of boot files with this machine's findmnt and systemd-analyze, on copies as on a host that denies mounts. */
import { spawnSync } from 'node:child_process'
import { mkdirSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { listRenderedFileChanges } from '../../../scripts/lib/bundle/compare.ts'
import { emptyLabDesiredState } from '../../../scripts/lib/bundle/render.ts'
import type { LabRendering } from '../../../scripts/lib/bundle/rendering.ts'
import { listBootChecks } from '../../../scripts/lib/engine/step/boot-checks/boot-checks.ts'
import { judgeCheck } from '../../../scripts/lib/engine/step/files/validate.ts'
import { omitGuestProbesAndDeviceChecks } from '../../../scripts/lib/rehearsal/adapt-rendering.ts'
import { withTempFolder } from '../../tools/folders.ts'
import { renderLabFiles } from '../../definition/valid-lab.ts'
import { command, labWithItem } from './boot-lab.ts'

function testWith(program: string, title: string, run: () => Promise<void>): void {
  if (spawnSync(program, ['--version']).error === undefined) test(title, run)
  else test.skip(`${title} (${program} is not installed)`, run)
}

/** Returns "fails: …", "warns: …" or "passes". */
async function check(
  files: Readonly<Record<string, string>>,
  keys = {},
  adapt = (target: LabRendering) => target,
): Promise<string> {
  const target = adapt(renderLabFiles(labWithItem(files, keys)))
  const changes = listRenderedFileChanges(emptyLabDesiredState(target.lab), target)
  return await withTempFolder((folder) => {
    for (const [path, text] of Object.entries(files)) {
      mkdirSync(dirname(join(folder, path)), { recursive: true })
      writeFileSync(join(folder, path), text)
    }
    const verdicts = listBootChecks(target, { host: 'n1', changes, acts: [] }).map((probe) => {
      const [program = '', ...args] = probe.run.map((word) => (word.startsWith('/etc/') ? join(folder, word) : word))
      const { status, stdout, stderr } = spawnSync(program, args, { encoding: 'utf8' })
      return judgeCheck(probe, { exit: status ?? 1, stdout, stderr })
    })
    const [faults, warnings] = [verdicts.flatMap((each) => each.faults), verdicts.flatMap((each) => each.warnings)]
    if (faults.length > 0) return `fails: ${faults.join()}`
    return warnings.length > 0 ? `warns: ${warnings.join()}` : 'passes'
  })
}

function assertVerdict(verdict: string, expected: RegExp): void {
  assert.match(verdict, expected, `${verdict} does not match ${expected}`)
}

testWith('findmnt', 'an fstab or crypttab line fails the check only if it would stop the boot', async () => {
  const rows = [
    ['# comment\n\ntmpfs /no/such/folder tmpfs size=1m 0 0\nproc /proc proc defaults', /^passes/],
    ['UUID=0000-q /data auto defaults 0 2', /^fails.*UUID=0000-q does not exist/],
    ['/dev/q-absent /data auto defaults 0 2', /^fails.*does not exist/],
    ['/dev/q-absent /data auto x-nofail', /^fails/],
    ['/dev/q-absent /data auto ro,nofail 0 2', /^warns/],
    ['LABEL=q-absent /data auto noauto', /^warns/],
    ['/dev/q-absent none swap sw', /^warns/],
    ['nas.invalid:/export /data nfs defaults', /^passes|^warns/],
    ['//nas.invalid/a /data cifs password=changeme, ro 0 0', /^fails(?!.*changeme).*cannot be parsed/],
  ] as const
  for (const [text, expected] of rows) assertVerdict(await check({ '/etc/fstab': text }), expected)
  assertVerdict(await check({ '/etc/crypttab': 'vault UUID=0000-q none luks\n' }), /^fails.*vault/)
  assertVerdict(await check({ '/etc/crypttab': 'vault UUID=0000-q none luks,nofail\n' }), /^warns/)
})

testWith('mkfs.ext4', 'the type in fstab must match the file system on the device', () =>
  withTempFolder(async (folder) => {
    const image = join(folder, 'disk')
    assert.is(spawnSync('mkfs.ext4', ['-q', image, '4M']).status, 0)
    assertVerdict(await check({ '/etc/fstab': `${image} /data xfs loop\n` }), /^fails.*on-disk ext4/)
    assertVerdict(await check({ '/etc/fstab': `${image} /data ext4 loop\n` }), /^passes|^warns.*unsupported/)
  }),
)

testWith('findmnt', 'a device may be absent in a rehearsal, or if the item may create it', async () => {
  const files = { '/etc/fstab': '/dev/q/data /data auto defaults\n' }
  assertVerdict(await check(files, {}, omitGuestProbesAndDeviceChecks), /^warns/)
  assertVerdict(await check(files, { onChange: [command('lvcreate -n data q')] }), /^warns/)
  assertVerdict(await check(files, { onChange: [command('mount -a')] }), /^fails/)
})

testWith(
  'systemd-analyze',
  'a unit fails the check if it cannot load, or if SSH access depends on something missing',
  async () => {
    const runs = '[Service]\nExecStart=/bin/true\n'
    const rows = [
      ['ssh.service', runs, /^passes/],
      ['ssh.service', `${runs}Colour=blue\n`, /^warns.*Colour/],
      ['ssh.service', `${runs}[Unit]\nRequires=q-absent.service\n`, /^fails.*q-absent/],
      ['ssh.service', `${runs}[Unit]\nBefore=sysinit.target\n`, /^fails.*ordering cycle/],
      ['ssh.service', '[Service]\nExecStart=/opt/q-absent\n', /^fails.*q-absent/],
      ['ssh.service', '[Service]\nExecStart=/opt/q-in-lab\n', /^warns/],
      ['app.service', '[Service]\nExecStart=/opt/q-absent\n', /^warns/],
      ['app@.service', `${runs}ExecStart=/bin/false\n`, /^fails.*more than one/],
      ['srv.mount', '[Mount]\nWhat=tmpfs\nWhere=/other\n', /^fails.*Where/],
      ['q-absent.service.d/a.conf', '[Service]\nNice=1\n', /^passes/],
    ] as const
    for (const [name, text, expected] of rows)
      assertVerdict(await check({ [`/etc/systemd/system/${name}`]: text, '/opt/q-in-lab': 'true\n' }), expected)
  },
)

test("GRUB's settings must be valid shell, and are not run", async () => {
  assertVerdict(await check({ '/etc/default/grub': 'GRUB_TIMEOUT="5\n' }), /^fails/)
  assertVerdict(await check({ '/etc/default/grub.d/a.cfg': 'exit 1\n' }), /^passes/)
})

test.run()
