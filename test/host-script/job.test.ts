/** What a host reports about a background job, including one that an earlier version started. */
import * as assert from 'uvu/assert'
import { queryHostTask } from '../../scripts/lib/hosts/client/commands.ts'
import { queryAptJob } from '../../scripts/lib/hosts/client/packages.ts'
import { queryPvecmCreateOrJoin } from '../../scripts/lib/hosts/client/proxmox-cluster.ts'
import { queryGuestCreation } from '../../scripts/lib/hosts/client/proxmox-guests.ts'
import { suiteWithHost, type LocalHost } from '../deployment/local-host.ts'
import { rawWrite } from '../deployment/raw-calls.ts'

const test = suiteWithHost('host script: background jobs', { '/proc/uptime': '100.00 0.00\n' })
const state = '/var/lib/quorate'

function setActiveUnit(host: LocalHost, unit: string): void {
  host.replace('systemctl', `echo "$*" >>"$QUORATE_ROOT/asked"; [ "$2" = '${unit}' ] || { echo inactive; exit 3; }`)
}

/** `begun` is the record of an earlier version. */
const jobs = [
  {
    unit: 'quorate-make-110',
    file: `${state}/making/110`,
    begun: 'begun 99\n',
    query: ({ session }: LocalHost) => queryGuestCreation(session, { node: 'host', vmid: 110 }),
  },
  {
    unit: 'quorate-cluster',
    file: `${state}/move`,
    begun: 'begun\n',
    query: ({ session }: LocalHost) => queryPvecmCreateOrJoin(session, 'host'),
  },
]

for (const { unit, file, begun, query } of jobs) {
  test(`${unit} is running while its unit or timer is active, and broken as soon as neither is`, async ({ host }) => {
    host.write(file, begun)
    const states = []
    for (const active of [`${unit}.timer`, `${unit}.service`, 'other.service']) {
      setActiveUnit(host, active)
      states.push((await query(host)).state)
    }
    assert.equal(states, ['running', 'running', 'broken'])
  })

  test(`${unit} is not reported as broken while systemd does not answer`, async ({ host }) => {
    host.write(file, begun)
    host.replace('systemctl', 'echo "Failed to connect to bus" >&2; exit 1')
    assert.is((await query(host)).state, 'running')
  })

  test(`${unit} is not reported as broken if it ends during the query`, async ({ host }) => {
    host.write(file, begun)
    host.replace('systemctl', `[ "$2" != ${unit}.service ] || echo 0 >"$QUORATE_ROOT${file}"; exit 3`)
    assert.is((await query(host)).state, 0)
  })

  test(`systemd is not asked about ${unit} before it has begun or after it has ended`, async ({ host }) => {
    setActiveUnit(host, '')
    assert.is((await query(host)).state, 'none')
    host.write(file, '25\n')
    assert.is((await query(host)).state, 25)
    assert.is(host.read('/asked'), null)
  })
}

test('a task or package installation that has neither a unit nor a result does not count as successful', async ({
  host,
}) => {
  setActiveUnit(host, '')
  host.write(`${state}/task/log`, '')
  assert.equal(await queryHostTask(host.session, 'host', '1-1'), { kind: 'unknown' })
  assert.is((await queryAptJob(host.session, 'host', { skipLines: 0 })).result?.exit, 1)
})

test('a running task reports the end of its log, and a running guest creation that of its download log', async ({
  host,
}) => {
  host.replace('systemctl', ':')
  for (const log of ['', `${'x'.repeat(9000)}\n43%`]) {
    host.write(`${state}/task/log`, log)
    assert.equal(await queryHostTask(host.session, 'host', '1-1'), { kind: 'running', log: log.slice(-600) })
  }
  host.write(`${state}/making/110.log`, 'created')
  host.write(`${state}/making/110.download`, '0K ..')
  const readOutput = async (status: string) => {
    host.write(`${state}/making/110`, status)
    return (await queryGuestCreation(host.session, { node: 'host', vmid: 110 })).output
  }
  assert.equal([await readOutput('begun\n'), await readOutput('1\n')], ['0K ..', 'created'])
})

test('the result of another task is not reported', async ({ host }) => {
  setActiveUnit(host, '')
  host.write(`${state}/task/log`, 'done')
  host.write(`${state}/task/ended`, '1-12 0\n')
  assert.is((await queryHostTask(host.session, 'host', '1-1')).kind, 'unknown')
  assert.is((await queryHostTask(host.session, 'host', '1-12')).kind, 'ended')
})

test('a job that systemd does not start leaves no record', async ({ host }) => {
  host.replace('systemd-run', 'exit 1')
  await rawWrite(host.session, 'host', 'make', ['110'], [['script', 'Og==']], 60_000).catch(() => {})
  assert.equal([host.read(`${state}/making/110.sh`), host.read(`${state}/making/110`)], [':', null])
})

test('only tasks and package jobs get KillMode=process, so that stopping their unit does not kill dpkg', async ({
  host,
}) => {
  host.replace('systemctl', '[ "$1" != is-active ]')
  host.replace('systemd-run', 'case $* in *KillMode=process*) echo "$3" >>"$QUORATE_ROOT/spared" ;; esac')
  const [script, run] = [
    ['script', 'Og=='],
    ['run', 'true'],
  ]
  await rawWrite(host.session, 'host', 'task', ['t1'], [run], 60_000)
  await rawWrite(host.session, 'host', 'packages', ['plan'], [script], 60_000)
  await rawWrite(host.session, 'host', 'make', ['110'], [script], 60_000)
  await rawWrite(host.session, 'host', 'cluster-move', [], [script, run], 60_000)
  assert.is(host.read('/spared'), '--unit=quorate-task.service\n--unit=quorate-packages.service\n')
})

test.run()
