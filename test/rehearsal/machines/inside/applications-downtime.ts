/** Measures how long a client gets no rows during an update. The durations are only printed, never asserted. */
import { setTimeout as sleep } from 'node:timers/promises'
import * as assert from 'uvu/assert'
import type { DockerLab } from '../../../applications/real/docker-lab.ts'
import type { LedgerVersion } from '../../../applications/real/ledger-images.ts'
import {
  expectOriginalData,
  installLedger,
  recordsFolder,
  rowsPath,
  uploadsFolder,
  withVersion,
} from '../../../applications/real/ledger.ts'
import { runApplicationSteps } from './applications.ts'
import { mountExt4Disk } from './ext4-disks.ts'

const sizesMib = (process.env['QUORATE_DOWNTIME_MIB'] ?? '100')
  .split(',')
  .map(Number)
  .toSorted((a, b) => a - b)
const photoMib = 4
const rounds = 3

/** Returns the longest time between two answers with rows, in seconds. */
async function measureDowntime(lab: DockerLab, update: () => Promise<unknown>): Promise<number> {
  const answeredAt: number[] = []
  async function ask(): Promise<void> {
    const response = await fetch(`http://${lab.address}:${rowsPath}`, { signal: AbortSignal.timeout(250) })
    if ((await response.text()).includes('row 101')) answeredAt.push(performance.now())
  }

  const updated = new AbortController()
  const client = (async () => {
    for (; !updated.signal.aborted; await sleep(50)) await ask().catch(() => {})
  })()
  while (answeredAt.length === 0) await sleep(50)
  await update()
  const count = answeredAt.length
  while (answeredAt.length === count) await sleep(50)
  updated.abort()
  await client
  return Math.max(...answeredAt.slice(1).map((time, index) => time - answeredAt[index]!)) / 1000
}

/** Adds files until the database and the uploads have this size together. */
async function growData(lab: DockerLab, mib: number): Promise<void> {
  await lab.sh(`cd ${uploadsFolder}; used=$(du -smc . /var/lib/docker/volumes | tail -n 1 | cut -f 1)
head -c $((${mib} - used))M /dev/urandom | split --bytes=${photoMib}M - photo-${mib}-`)
}

/** Most of a real application's data is not in the page cache. */
const evictData = (lab: DockerLab) =>
  lab.sh(`sync; for photo in ${uploadsFolder}/photo-*; do dd if="$photo" iflag=nocache count=0 status=none; done`)

async function updateByHand(lab: DockerLab, version: LedgerVersion): Promise<number> {
  await lab.sh(`echo 'services: { web: { image: example/ledger:${version} } }' >/root/next.yaml`)
  const up = (options: string) => lab.sh(`cd /opt/ledger; docker compose ${options} up --wait`)
  const seconds = await measureDowntime(lab, () => up('--file compose.yaml --file /root/next.yaml'))
  await expectOriginalData(lab, version)
  await up('')
  return seconds
}

async function updateByDeploying(lab: DockerLab, version: LedgerVersion): Promise<number> {
  await evictData(lab)
  const seconds = await measureDowntime(lab, () => lab.merge(withVersion(version)))
  await expectOriginalData(lab, version)

  const id = await lab.sh(`ls ${recordsFolder}`)
  assert.ok(await lab.sh(`ls ${recordsFolder}/${id}/copy/*/photo-*`))
  await lab.sh(`/usr/local/sbin/quorate-app delete ledger ${id}`)
  return seconds
}

function summarize(seconds: number[]): string {
  const sorted = seconds.toSorted((a, b) => a - b).map((value) => value.toFixed(1))
  return `${sorted[Math.floor(sorted.length / 2)]} s (${sorted[0]} to ${sorted.at(-1)} s)`
}

async function measure(lab: DockerLab): Promise<void> {
  await installLedger(lab)
  await lab.sh('docker pull example/ledger:1.1')

  const lines: string[] = []
  let current: LedgerVersion = '1'
  for (const mib of sizesMib) {
    await growData(lab, mib)
    const [byHand, deployed]: [number[], number[]] = [[], []]
    for (let round = 0; round < rounds; round += 1) {
      current = current === '1' ? '1.1' : '1'
      byHand.push(await updateByHand(lab, current))
      deployed.push(await updateByDeploying(lab, current))
    }
    lines.push(`downtime with ${mib} MiB: quorate ${summarize(deployed)}, Compose ${summarize(byHand)}\n`)
  }
  process.stderr.write(lines.join(''))
}

await runApplicationSteps({ measure }, (root) => mountExt4Disk(root, 4096 + 3 * Math.max(...sizesMib)))
