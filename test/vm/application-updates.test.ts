/**
 * Cuts the power in each phase of an update that migrates a PostgreSQL database. Nothing is synced before a cut, the
 * deployer dies with it, and Docker starts both containers at boot by their restart policy.
 */
import * as assert from 'uvu/assert'
import type { DockerLab } from '../applications/real/docker-lab.ts'
import { ledgerPackages, type LedgerVersion } from '../applications/real/ledger-images.ts'
import {
  addRow,
  expectMigratedDataIn,
  expectOriginalData,
  findFailedAttempt,
  hasMigrated,
  installLedger,
  isInPhase,
  recordsFolder,
  uploadsFolder,
  withVersion,
} from '../applications/real/ledger.ts'
import { printProgress, sequentialSuite } from '../proxmox/harness/sequential-suite.ts'
import { ensureDebianArchive } from '../tools/debian-archive.ts'
import { deployDockerServer } from './docker-server.ts'
import type { Server } from './server.ts'

const test = sequentialSuite('power cuts during the update of an application')
const cleanup = new AsyncDisposableStack()
let server: Server
let lab: DockerLab

/** A mount point cannot be renamed, so the host copies and moves these files one by one, which takes seconds. */
const scans = 8000
const checksumScans = () => lab.sh(`cd ${uploadsFolder}; { ls -ln scan-*; cat scan-*; } | md5sum`)
let scansChecksum: string

/** The order of the files is unknown, but one of these is among the first to move. */
const sampleTests = 'abcdefghijkl'.split('').map((letter) => `[ -e ${uploadsFolder}/scan-aaa${letter} ]`)
const hasScanLeft = `! { ${sampleTests.join(' && ')}; }`
const hasScanReturned = `{ ${sampleTests.join(' || ')}; }`

const waitOnHost = (condition: string) => server.console(`until ${condition}; do sleep 0.2; done`, 1200)

/** Asserts that the newest record on the disk is in this phase. */
async function cutPowerIn(phase: string): Promise<void> {
  await server.cutPower()
  lab.workstation.killQuorate()
  const states = (await server.listFilesOnDisk(recordsFolder)).filter((path) => /^[^/]+\/is-/.test(path)).toSorted()
  printProgress(`the power is cut, and the disk has ${states.join(', ')}`)
  assert.is(states.at(-1)?.split('/')[1], `is-${phase}`)
}

async function updateAndCutPower(version: LedgerVersion, phase: string, condition: string): Promise<void> {
  await addRow(lab)
  await lab.workstation.commit('Update the ledger', withVersion(version))
  const deployment = lab.quorate('deploy', '--apply')
  await Promise.race([waitOnHost(condition), deployment.then(() => assert.unreachable('the deployment has ended'))])
  await cutPowerIn(phase)
}

async function expectRecovery(): Promise<void> {
  await server.boot()
  const isRollingBack = 'ls /var/lib/quorate/generations/* | grep -qxE "armed|reverting"'
  await server.console(`while ${isRollingBack}; do sleep 3; done`, 900)
  await expectOriginalData(lab)
  assert.is(await checksumScans(), scansChecksum)
}

test('version 1 serves its rows', async () => {
  ;({ server, lab } = await deployDockerServer(cleanup, uploadsFolder, await ensureDebianArchive(ledgerPackages)))
  await lab.sh(`cd ${uploadsFolder}; seq ${scans} | split --lines=1 --suffix-length=4 - scan-`)
  scansChecksum = await checksumScans()
  await installLedger(lab)
  await expectOriginalData(lab)
})

test('during the copy', async () => {
  const hasBegunScans = `{ set -- ${uploadsFolder}/.quorate-copies/ledger/*/copy/*/scan-*; [ $# -gt 500 ]; }`
  await updateAndCutPower('2-crashes', 'copying', `${isInPhase('copying')} && ${hasBegunScans}`)
  await expectRecovery()
})

test('during the update, once version 2 has migrated the data', async () => {
  await updateAndCutPower('2-hangs', 'saved', hasMigrated)
  await expectRecovery()
  await expectMigratedDataIn(lab, await findFailedAttempt(lab))
})

test('during the restore, while the migrated data is moved aside, and again while the copy returns', async () => {
  await updateAndCutPower('2-crashes', 'clearing', `${isInPhase('clearing')} && ${hasScanLeft}`)
  await server.powerOn()
  await waitOnHost(`${isInPhase('returning')} && ${hasScanReturned}`)
  await cutPowerIn('returning')
  await expectRecovery()
  await expectMigratedDataIn(lab, await findFailedAttempt(lab))
})

test('the revert deploys, and the host has no drift', async () => {
  await lab.merge(withVersion('1'))
  assert.is((await lab.quorate('drift')).exit, 0)
  await expectOriginalData(lab)
})

test.after(() => cleanup.disposeAsync())
test.run()
