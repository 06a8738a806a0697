/** An edit of a guest's file that no step applies stays visible. Runs the commands on simulated hosts. */
import { join } from 'node:path'
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { driftSummaryMarkdown, type DriftJsonOutput } from '../../../scripts/lib/review/github/announce-drift.ts'
import { assertContract } from '../../contracts/contract.ts'
import { runCommandLine } from '../../deployment/labs/cli-lab.ts'
import {
  shopFile,
  wikiConfig,
  wikiFile,
  withBackedUpLab,
  type RecoveryBench,
} from '../../procedures/restore/recovery-bench.ts'

const mounts = { '/srv': { disk: '2GiB' } }
const wiki = (create: object) => ({ 'guests/wiki.yaml': wikiFile({ create: { mounts, ...create } }) })
const shop = (create: object) => ({
  'guests/shop.yaml': shopFile({ create: { image: 'local:import/a.qcow2', ...create } }),
})

function quorate({ transport, folders }: RecoveryBench, command: string) {
  return runCommandLine(transport, `${command} --lab ${join(folders.repository, 'lab')}`)
}

async function readDrift(bench: RecoveryBench) {
  const { exit, out, printed } = await quorate(bench, 'drift --json')
  const document = JSON.parse(out) as DriftJsonOutput
  assertContract('drift', document)
  const { unapplied = [] } = document
  assert.is(exit, unapplied.length > 0 ? 1 : 0, printed)
  for (const { what } of unapplied) assert.match(driftSummaryMarkdown(document, null), what)
  return unapplied
}

/** Returns the warnings. */
async function deploy(bench: RecoveryBench, files: Readonly<Record<string, string>> = {}, expectedExit = 0) {
  if (Object.keys(files).length > 0) await bench.commit(files)
  const { exit, printed, failure, warnings = [] } = await bench.deploy()
  assert.is(exit, expectedExit, printed + JSON.stringify(failure))
  return [...warnings, failure?.what ?? ''].join('\n')
}

/** Runs the command with which each advice ends. */
async function followAdvice(bench: RecoveryBench): Promise<void> {
  for (const { next } of await readDrift(bench)) {
    const [, node = '', command = ''] = /run on (\w+): (.*)$/.exec(next) ?? []
    bench.sh(node, command)
  }
}

test('a setting for new guests is drift until the file matches the guest, and blocks no other change', () =>
  withBackedUpLab(async (bench) => {
    assert.equal(await readDrift(bench), [])
    const edits = { privileged: true, storage: 'local-zfs' }
    const differences = [
      'the first disk of shop is scsi0, but the lab says virtio0',
      'shop has the firmware bios, but the lab says uefi',
      'the first disk of wiki is on fast, but the lab says local-zfs',
      'wiki is unprivileged, but the lab says that it is not',
    ]
    await deploy(bench, { ...wiki(edits), ...shop({ firmware: 'uefi', bootDisk: 'virtio0' }) })
    const warnings = await deploy(bench, wiki({ ...edits, cores: 3 }))
    assert.match(bench.read('pve1', wikiConfig), /^cores: 3$/m)

    assert.equal((await readDrift(bench)).map(({ what }) => what).toSorted(), differences.toSorted())
    const outputs = [warnings, await deploy(bench)]
    for (const command of ['status', 'drift']) outputs.push((await quorate(bench, command)).printed)
    for (const output of outputs)
      for (const difference of differences) assert.match(output.replaceAll(/\s+/g, ' '), difference)
    assertContract('status', JSON.parse((await quorate(bench, 'status --json')).out) as object)

    assert.is(await deploy(bench, { ...wiki({ cores: 3 }), ...shop({ image: 'local:import/b.qcow2' }) }), '')
    assert.equal(await readDrift(bench), [])
  }))

test('an ID map is drift until the container has it, in any spelling and order', () =>
  withBackedUpLab(async (bench) => {
    assert.match(
      await deploy(bench, wiki({ idmap: ['u 0 200000 65536', 'g 0 200000 65536'] })),
      'wiki has another ID map',
    )
    bench.sh('pve1', `printf 'lxc.idmap = g 0  200000 65536\\nlxc.idmap: u 0 200000 65536\\n' >>${wikiConfig}`)
    assert.equal(await readDrift(bench), [])
    assert.match(await deploy(bench, wiki({})), '"idmap: [g 0 200000 65536, u 0 200000 65536]"')
  }))

test('what a revert leaves on a guest is drift until the advice is followed, or the file has it again', () =>
  withBackedUpLab(async (bench) => {
    const volumes = bench.readVolumes()
    bench.sh('pve1', 'pct set 110 --cpuunits 300')
    const settings = { cores: 3, boot: false, swap: '512MiB', options: { protection: true, description: 'hunter2' } }
    await deploy(bench, { ...wiki(settings), ...shop({ cores: 2, disks: { scsi1: { disk: '1GiB' } } }) })
    const warnings = await deploy(bench, { ...wiki({}), ...shop({}) })
    assert.match(warnings, 'shop still has the disk scsi1')
    assert.not.match(warnings + bench.read('pve1', 'etc/pve/quorate/volumes/110'), 'hunter2')
    await bench.assertIdle()

    const listLeftovers = async () =>
      (await readDrift(bench)).map(({ guest, what }) => `${guest} ${/"(.*)"/.exec(what)?.[1] ?? 'disk'}`).toSorted()
    const others = ['wiki cores', 'wiki description', 'wiki protection']
    assert.equal(await listLeftovers(), ['shop cores', 'shop disk', 'wiki boot', ...others])
    await deploy(bench, wiki({ boot: false }))
    assert.equal(await listLeftovers(), ['shop cores', 'shop disk', ...others])

    await followAdvice(bench)
    assert.equal(await listLeftovers(), [])
    assert.is(await deploy(bench), '')
    assert.equal(bench.readVolumes(), volumes)

    bench.sh('pve1', 'pct set 110 --cores 3')
    assert.equal(await listLeftovers(), [], "a value that is set by hand later is the administrator's")
  }))

test('a file system that did not grow fails its step, and is drift until it has grown', () =>
  withBackedUpLab(async (bench) => {
    const withSize = (disk: string) => wiki({ mounts: { '/srv': { disk } } })
    bench.write('pve1', 'run/sim/fails-to-grow-file-system', 'resize2fs: bad superblock')
    assert.match(await deploy(bench, withSize('3GiB'), 3), /file system on mp0 .*bad superblock/)

    // A simulated node lacks the modules of Proxmox VE, so every further attempt fails.
    const what = 'the disk at /srv of wiki has grown, but its file system has not'
    for (let run = 0; run < 2; run += 1) assert.match(await deploy(bench), `${what}; another attempt failed`)
    assert.equal(
      (await readDrift(bench)).map((each) => each.what),
      [what],
    )

    bench.sh('pve1', 'rm run/sim/fails-to-grow-file-system')
    await deploy(bench, withSize('4GiB'))
    assert.equal(await readDrift(bench), [])
    await bench.assertIdle()
  }))

test.run()
