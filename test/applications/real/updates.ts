/** Updates that migrate a database and then fail, on a host with a system disk and a disk for uploads. */
import * as assert from 'uvu/assert'
import { readPage } from '../../docs/manual.ts'
import { waitUntil } from '../../rehearsal/machines/inside/wait-until.ts'
import type { DockerLab } from './docker-lab.ts'
import {
  addRow,
  expectMigratedData,
  expectMigratedDataIn,
  expectOriginalData,
  findFailedAttempt,
  hasMigrated,
  installLedger,
  isInPhase,
  uploadsFolder,
  withVersion,
} from './ledger.ts'

const onHost = (lab: DockerLab, command: string) => lab.sh(`PATH=$PATH:/usr/local/sbin; ${command}`)

/** The report may name an earlier attempt first. */
function listNamedFolders(report: string): string {
  const line = report.split('\n').findLast((text) => text.includes('the data of the failed attempt'))!
  return line.match(/\/\S+/g)!.join(' ')
}

async function deployRevert(lab: DockerLab): Promise<void> {
  await lab.revert()
  await lab.deploy()
}

/** Root can also use the 5 % that ext4 reserves. */
const fillSystemDisk = (freeMib: number) =>
  `fallocate -l $(($(df -m --output=avail / | tail -n 1) - ${freeMib}))M /var/filler`

async function deleteFailedAttempt(lab: DockerLab): Promise<void> {
  const id = (await findFailedAttempt(lab)).split('/').at(-1)!
  await onHost(lab, `quorate-app delete ledger ${id}`)
}

/** Each builds on the one before. */
export const updateSteps: Record<string, (lab: DockerLab) => Promise<void>> = {
  async 'version 1 serves its rows'(lab) {
    await installLedger(lab)
    await expectOriginalData(lab)
  },

  async 'a failed update is rolled back with its data, and the report says where the migrated data is'(lab) {
    const report = await lab.merge(withVersion('2-crashes'), 3)
    assert.match(report, 'the new version cannot start')
    await expectOriginalData(lab)
    await expectMigratedDataIn(lab, listNamedFolders(report))

    const containers = await lab.listContainers()
    await lab.deploy(4)
    assert.equal(await lab.listContainers(), containers, 'the next run leaves the application out')
    await deployRevert(lab)
    assert.is((await lab.quorate('drift')).exit, 0)
  },

  async 'a good update stays, a revert that fails keeps its rows, and the report names the copy to return to'(lab) {
    await addRow(lab)
    await lab.merge(withVersion('3'))
    await expectMigratedData(lab)

    await lab.revert()
    const report = await lab.deploy(3)
    assert.match(report, 'schema 2 is newer than this program')
    await expectMigratedData(lab)

    assert.match(readPage('docs/guides/updates.md'), 'quorate-app restore ')
    await onHost(lab, /quorate-app restore ledger [\d-]+/.exec(report)![0])
    await expectMigratedDataIn(lab, await findFailedAttempt(lab))
    await lab.deploy(0, '--at', 'HEAD')
    await expectOriginalData(lab)
    assert.is((await lab.quorate('drift')).exit, 0)
  },

  async 'nothing is lost if version 2 fills the system disk'(lab) {
    await addRow(lab)
    const report = await lab.merge(withVersion('2-fills-index'), 3)
    await expectOriginalData(lab)
    assert.ok(Number(await lab.sh('df --output=pcent / | tr -dc 0-9')) > 90, 'what version 2 wrote is still there')
    await expectMigratedDataIn(lab, listNamedFolders(report))
    await deleteFailedAttempt(lab)
    await deployRevert(lab)
  },

  async 'nothing is lost if version 2 fills the disk that is mounted on its folder'(lab) {
    await addRow(lab)
    const report = await lab.merge(withVersion('2-fills-uploads'), 3)
    assert.match(report, 'No space left on device')
    await expectOriginalData(lab)
    await expectMigratedDataIn(lab, listNamedFolders(report))
    await deleteFailedAttempt(lab)
    await deployRevert(lab)
  },

  async 'nothing is lost if the disk fills up during the copy'(lab) {
    await addRow(lab)
    await lab.sh('docker exec ledger-web-1 dd if=/dev/urandom of=/index/terms bs=1M count=300')
    const checksum = () => lab.sh('docker exec ledger-web-1 md5sum /index/terms')
    const before = await checksum()

    const filling = lab.sh(`until ${isInPhase('copying')}; do sleep 0.01; done; ${fillSystemDisk(20)}`)
    assert.match(await lab.merge(withVersion('2-crashes'), 3), 'No space left on device')
    await filling
    await expectOriginalData(lab)
    assert.is(await checksum(), before)

    await lab.sh('rm /var/filler; docker exec ledger-web-1 rm /index/terms')
    await deployRevert(lab)
  },

  async 'an update is held, and nothing stops, if the copy would leave too little space'(lab) {
    const listStarts = () => lab.sh("docker inspect --format '{{.State.StartedAt}}' ledger-db-1 ledger-web-1")
    const starts = await listStarts()
    await lab.sh(fillSystemDisk(250))
    assert.match(await lab.merge(withVersion('2-crashes'), 4), /space|free/)
    assert.is(await listStarts(), starts)
    await lab.sh('rm /var/filler')
    await deployRevert(lab)
  },

  async 'the host rolls the data back by itself if the deployer is killed'(lab) {
    await addRow(lab)
    await lab.workstation.commit('Update the ledger', withVersion('2-hangs'))
    const deployment = lab.quorate('deploy', '--apply')
    await waitUntil(() => lab.sh(hasMigrated).then(() => true))
    lab.workstation.killQuorate()
    assert.is((await deployment).exit, null)

    await waitUntil(() => lab.sh(`test -e ${uploadsFolder}/receipt`).then(() => true), 900)
    await expectOriginalData(lab)
    await expectMigratedDataIn(lab, await findFailedAttempt(lab))
    await deployRevert(lab)
  },
}
