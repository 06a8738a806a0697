/** The program that shuts the lab down, on a test double for the cluster, and the watchdog's test double. */
import { spawn, spawnSync } from 'node:child_process'
import { existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs'
import { connect } from 'node:net'
import { dirname, join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import * as assert from 'uvu/assert'
import { powerSettingsByHost } from '../../../renderers/shared/power/power-settings.ts'
import { estimateShutdownSeconds } from '../../../renderers/shared/power/shutdown-time.ts'
import { repositoryRoot } from '../../conventions/source-tree.ts'
import { requireValidLabState } from '../../settings/state.ts'
import { isExhaustiveRun } from '../../tools/cases.ts'
import { suiteWithFolder } from '../../tools/folders.ts'
import { testUnlessSkipped } from '../../tools/unless.ts'
import { addGuest, patchService } from '../small-lab-patches.ts'
import { buildSmallLab } from '../small-lab.ts'

const test = suiteWithFolder('the shutdown program')
const withPython = testUnlessSkipped(existsSync('/usr/bin/python3') ? null : 'python3 is not installed', test)

function runPython(...args: readonly string[]): string {
  const env = { PYTHONPATH: join(repositoryRoot, 'renderers/shared/power/program') }
  const options = { env, cwd: import.meta.dirname, encoding: 'utf8' } as const
  const { status, stdout, stderr } = spawnSync('/usr/bin/python3', ['-B', ...args], options)
  assert.is(status, 0, stderr)
  return stdout
}

for (const cases of ['Planned', 'Starting', 'OnBattery', ...(isExhaustiveRun ? ['Killed'] : [])])
  withPython(`the cases of ${cases} in program_cases.py pass`, () => void runPython('program_cases.py', cases))

withPython('the cases in qemu_cases.py pass', () => void runPython('qemu_cases.py'))

withPython('the estimate uses the same shutdown stages as the program on the nodes', ({ folder }) => {
  const guest = (name: string, index: number, node: string, timeout: number, order?: number, after = '') =>
    addGuest(
      name,
      index,
      node,
      `after: [${after}], create: { existing: true, shutdownTimeout: ${timeout}${order ? `, order: ${order}` : ''} }`,
    )
  // Each timeout is a power of two, so the sum tells which guests share a stage.
  const { lab } = requireValidLabState(
    buildSmallLab(
      patchService('power', 'switchOn: { nodes: IPMI }'),
      guest('db', 1, 'n2', 2, 5),
      guest('cache', 2, 'n3', 4),
      guest('app', 3, 'n1', 8, 1, 'db, cache'),
      guest('mail', 4, 'n2', 16, 1),
      guest('wiki', 5, 'n3', 32, 5),
      guest('blog', 6, 'n1', 64, undefined, 'web'),
    ),
  )
  const write = (path: string, text: string) => {
    mkdirSync(dirname(join(folder, path)), { recursive: true })
    writeFileSync(join(folder, path), text)
  }
  write('etc/quorate/power/settings.json', JSON.stringify(powerSettingsByHost(lab)['n1']))
  for (const { name, node, vmid } of lab.guestOrder!) {
    const { order, shutdownTimeout = 180 } = lab.hosts[name]!.guest!.create ?? {}
    const startup = `startup: ${order === undefined ? '' : `order=${order},`}down=${shutdownTimeout}\n`
    write(`etc/pve/nodes/${node}/lxc/${vmid}.conf`, startup)
  }
  const sumOfStages = `import sys, guests, host
found = guests.read_guests(host.Host(sys.argv[1])).values()
print(sum(max(each.timeout for each in found if each.rank == rank) for rank in {each.rank for each in found}))`
  assert.is(Number(runPython('-c', sumOfStages, folder)), 4 + 16 + 32 + 180 + 64)
  assert.is(estimateShutdownSeconds(lab, ['n1', 'n2', 'n3']), 180 + 4 + 16 + 32 + 180 + 64)
})

test('the estimate adds the longest timeout of each stage', () => {
  const estimate = (...patches: readonly string[]) =>
    estimateShutdownSeconds(
      requireValidLabState(buildSmallLab(patchService('power', 'switchOn: { nodes: IPMI }'), ...patches)).lab,
      ['n1', 'n2'],
    )
  const slow = 'create: { existing: true, shutdownTimeout: 600 }'
  assert.is(estimate(), 180 + 180)
  assert.is(estimate(addGuest('db', 1, 'n2', slow)), 180 + 600)
  assert.is(estimate(addGuest('db', 1, 'n2', `after: [web], ${slow}`)), 180 + 600 + 180)
  assert.is(estimate(addGuest('db', 1, 'n3', slow)), 180 + 180)
})

withPython("the watchdog's test double expires without an update or a clean close", async ({ folder }) => {
  const expiries = await Promise.all(
    ['silent', 'unclean', 'clean'].map(async (client) => {
      const root = join(folder, client)
      mkdirSync(join(root, 'run'), { recursive: true })
      const program = join(repositoryRoot, 'scripts/lib/rehearsal/proxmox/watchdog_mux.py')
      const double = spawn('/usr/bin/python3', [program, root, '1'])
      const waitFor = async (isDone: () => boolean) => {
        for (let count = 0; count < 600 && !isDone(); count += 1) await sleep(50)
      }
      const [socket, active] = [join(root, 'run/watchdog-mux.sock'), join(root, 'run/watchdog-mux.active')]
      const expired = join(root, 'var/lib/watchdog-double/expired')
      const read = () => (existsSync(expired) ? readFileSync(expired, 'utf8').slice(9).trim() : '')
      try {
        await waitFor(() => readFileSync('/proc/net/unix', 'utf8').match(`00010000 .* ${socket}`) !== null)
        const connection = connect(socket).on('error', () => {})
        connection.write(client === 'clean' ? 'V' : '\0')
        if (client !== 'silent') connection.end()
        await (client === 'clean'
          ? sleep(1500).then(() => waitFor(() => !existsSync(active)))
          : waitFor(() => read() !== ''))
        connection.destroy()
        return read()
      } finally {
        double.kill()
      }
    }),
  )
  assert.equal(expiries, ['no update', 'no clean close', ''])
})

test.run()
