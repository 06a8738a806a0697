/** Deploys and inspects the application of ledger-images.ts. */
import * as assert from 'uvu/assert'
import type { DockerLab } from './docker-lab.ts'
import type { LedgerVersion } from './ledger-images.ts'

/** The tests mount a disk here. */
export const uploadsFolder = '/opt/ledger/uploads'
export const recordsFolder = '/var/lib/quorate-copies/ledger'
export const rowsPath = '3000/cgi-bin/rows'

export const withVersion = (version: LedgerVersion) => ({
  'apps/ledger/compose.yaml': `services:
  db:
    image: example/postgres:17
    restart: always
    volumes: [database:/database]
    healthcheck: { test: [CMD, psql, -c, ''], interval: 1m, start_period: 10m, start_interval: 2s }
  web:
    image: example/ledger:${version}
    restart: always
    ports: ['3000:3000']
    volumes: [./uploads:/uploads]
    depends_on: { db: { condition: service_healthy } }
    healthcheck: { test: [CMD, wget, -qO-, 'http://127.0.0.1:3000/cgi-bin/rows'], interval: 1m, start_period: 10m, start_interval: 2s }
volumes:
  database:
`,
})

const rows: string[] = []

export async function installLedger(lab: DockerLab): Promise<void> {
  await lab.merge({
    'services/apps.yaml': 'ledger: { hosts: [docker], healthyWithinSeconds: 30 }\n',
    ...withVersion('1'),
  })
  await addRow(lab)
}

/** Each test adds one, so that the copy of an earlier test cannot pass for its own. */
export async function addRow(lab: DockerLab): Promise<void> {
  const row = `row ${101 + rows.length}`
  await lab.sh(`docker exec ledger-db-1 psql -c "INSERT INTO entries VALUES ('${row}')"`)
  rows.push(row)
}

export const listMigratedRows = () => rows.map((row) => `migrated ${row}`)

export async function expectOriginalData(lab: DockerLab, version: LedgerVersion = '1'): Promise<void> {
  await lab.expectAnswer(rowsPath, [`version ${version}`, ...rows, 'plain', 'receipt:paid', ''].join('\n'))
}

export async function expectMigratedData(lab: DockerLab): Promise<void> {
  await lab.expectAnswer(
    rowsPath,
    ['version 3', ...listMigratedRows(), 'packed', 'receipt.migrated:paid', ''].join('\n'),
  )
}

/** Asserts that these folders of the host have all that the migration wrote. PostgreSQL reads a duplicate. */
export async function expectMigratedDataIn(lab: DockerLab, folders: string): Promise<void> {
  const find = (name: string) => `"$(find ${folders} -maxdepth 3 -name ${name} | sort -u)"`
  assert.is(await lab.sh(`cat ${find('format')} ${find('receipt.migrated')}`), 'packed\npaid')

  const output =
    await lab.sh(`cp -a "$(dirname ${find('pg_hba.conf')})" /tmp/database; rm -f /tmp/database/postmaster.pid
echo 'SELECT note FROM entries ORDER BY note' |
  docker run --rm -i --network none -v /tmp/database:/database example/postgres:17 postgres --single postgres
rm -r /tmp/database`)
  assert.equal(output.match(/(?<=note = ")[^"]*/g), listMigratedRows())
}

/** The folders of the newest failed attempt, on both disks. */
export async function findFailedAttempt(lab: DockerLab): Promise<string> {
  const id = await lab.sh(`cd ${recordsFolder}; dirname "$(ls -d */is-undone | tail -n 1)"`)
  return `${recordsFolder}/${id} ${uploadsFolder}/.quorate-copies/ledger/${id}`
}

/** A shell condition. */
export const isInPhase = (phase: string) => `{ set -- ${recordsFolder}/*/is-${phase}; [ -e "$1" ]; }`
export const hasMigrated = `[ -e ${uploadsFolder}/migration.log ]`
