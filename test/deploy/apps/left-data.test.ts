/** No application starts empty by accident. On simulated hosts with a test double of Docker. */
import { chmodSync, cpSync, readdirSync, readFileSync, rmSync, utimesSync } from 'node:fs'
import { join } from 'node:path'
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { writeWithFolders } from '../../../scripts/lib/simulator/host-folder.ts'
import type { TestBench } from '../../deployment/bench.ts'
import { renderAppLab, withAppHosts, withoutShop } from '../../deployment/labs/app-lab.ts'
import {
  listContainers,
  runOnSimulatedHost,
  runProjectByHand,
  setImageTraits,
} from '../../deployment/simulated-docker.ts'
import { expectSuccess } from '../../tools/succeeded.ts'

const compose = `services:
  app:
    image: notes/app:2
    volumes: ['./uploads:/uploads', './conf:/conf']
  db:
    image: notes/db:9
    volumes: ['rows:/var/lib/db']
volumes:
  rows:
`
const projectFiles = { 'compose.yaml': compose, 'conf/app.ini': 'theme = dark\n' }

/** `entries` has each application's keys besides `hosts`. */
function render(
  entries: Readonly<Record<string, readonly string[]>>,
  files: Record<string, string> = projectFiles,
  more = {},
) {
  const lines = Object.entries(entries).map(([name, keys]) => [`${name}:`, 'hosts: [docker]', ...keys].join('\n  '))
  const copies = Object.keys(entries).flatMap((name) =>
    Object.entries(files).map(([path, text]) => [`apps/${name}/${path}`, text] as const),
  )
  return renderAppLab(
    withoutShop,
    { 'services/apps.yaml': `${lines.join('\n')}\n`, ...Object.fromEntries(copies) },
    more,
  )
}

function listMounts(folder: string): ReadonlyMap<string, string> {
  const ids = listContainers(folder).flatMap(({ id, state }) => (state === 'running' ? id : []))
  const format = '{{range .Mounts}}{{.Destination}} {{.Source}}{{println}}{{end}}'
  const lines = runOnSimulatedHost(folder, ['docker', 'container', 'inspect', '--format', format, ...ids]).split('\n')
  return new Map(lines.filter(Boolean).map((line) => line.split(' ') as [string, string]))
}

/** As the running containers would. */
function writeData(folder: string, ...targets: readonly string[]): void {
  for (const target of targets) writeWithFolders(join(listMounts(folder).get(target)!, 'deep/record'), 'precious\n')
}

function writeLaterData(folder: string, target: string): void {
  const file = join(listMounts(folder).get(target)!, 'later')
  const seconds = Math.round(Date.now() / 1000) + 60
  writeWithFolders(file, 'newer\n')
  utimesSync(file, seconds, seconds)
}

function assertData(folder: string, ...targets: readonly string[]): void {
  for (const target of targets)
    assert.is(readFileSync(join(listMounts(folder).get(target)!, 'deep/record'), 'utf8'), 'precious\n')
}

/** Returns the keys that the refusal prints. The dry run must agree. */
async function expectKeys(bench: TestBench, lab: ReturnType<typeof render>): Promise<readonly string[]> {
  const { failure } = await bench.deploy(lab)
  assert.equal([failure?.code, failure?.now], ['data-left-behind', 'nothing was changed on any host'])
  assert.equal((await bench.deploy(lab, { apply: false })).failure, failure)
  return [...failure!.next.matchAll(/"((?:project|path): [^"]+)"/g)].map(([, key]) => key!)
}

const expectNoRefusal = (bench: TestBench, lab: ReturnType<typeof render>) =>
  expectSuccess(bench.deploy(lab, { apply: false }))

test('a new path, a new project and a rename are refused with the keys that keep the data', () =>
  withAppHosts(render({ notes: [] }), async (bench, folder) => {
    await expectSuccess(bench.deploy(render({ notes: [] })))
    // The lab's own file in ./conf is no data.
    await expectNoRefusal(bench, render({ notes: ['path: /srv/notes', 'project: memo'] }))

    writeData(folder, '/uploads', '/var/lib/db')
    assert.equal(await expectKeys(bench, render({ notes: ['path: /srv/notes'] })), ['path: /opt/notes'])
    assert.equal(await expectKeys(bench, render({ notes: ['project: memo'] })), ['project: notes'])
    await expectNoRefusal(bench, render({ notes: [], second: [] }))

    const keys = await expectKeys(bench, render({ memo: [] }))
    assert.equal(keys, ['project: notes', 'path: /opt/notes'])
    await expectSuccess(bench.deploy(render({ memo: keys })))
    assertData(folder, '/uploads', '/var/lib/db')

    cpSync(join(folder, 'opt/notes/uploads'), join(folder, 'srv/memo/uploads'), { recursive: true })
    await expectSuccess(bench.deploy(render({ memo: ['project: notes', 'path: /srv/memo'] })))
    assertData(folder, '/uploads', '/var/lib/db')

    // A revert of the move would return to the data as it was when it was copied.
    writeLaterData(folder, '/uploads')
    assert.equal(await expectKeys(bench, render({ memo: keys })), ['path: /srv/memo'])
    cpSync(join(folder, 'srv/memo/uploads'), join(folder, 'opt/notes/uploads'), {
      recursive: true,
      preserveTimestamps: true,
    })
    await expectNoRefusal(bench, render({ memo: keys }))
  }))

test('a rename after a removal is refused, unless the loss is accepted for that application', () =>
  withAppHosts(render({ notes: [] }), async (bench, folder) => {
    setImageTraits(folder, 'notes/app:2', 'volume /sessions')
    await expectSuccess(bench.deploy(render({ notes: [] })))
    writeData(folder, '/sessions')
    assert.equal(await expectKeys(bench, render({ notes: ['project: memo'] })), ['project: notes'])

    writeData(folder, '/var/lib/db')
    await expectSuccess(bench.deploy(renderAppLab(withoutShop)))
    await expectNoRefusal(bench, render({ notes: [] }))
    const keys = await expectKeys(bench, render({ memo: [] }))
    await expectSuccess(bench.deploy(render({ memo: keys })))
    assertData(folder, '/sessions', '/var/lib/db')

    const { failure } = await bench.deploy(render({ memo: [] }), { acceptLoss: ['data@notes'] })
    assert.match(failure?.next ?? '', '--accept-loss data@memo')
    await expectSuccess(bench.deploy(render({ memo: [] }), { acceptLoss: ['data@memo'] }))
    writeLaterData(folder, '/sessions')
    assert.equal(await expectKeys(bench, render({ memo: keys })), ['project: memo'])
    await expectSuccess(bench.deploy(render({ memo: keys }), { acceptLoss: ['data@memo'] }))
    assertData(folder, '/sessions', '/var/lib/db')
  }))

test('a project that runs by hand is taken over with the printed keys, and without --adopt', () =>
  withAppHosts(render({ notes: [] }), async (bench, folder) => {
    runProjectByHand(folder, '/home/ann/stack', projectFiles)
    chmodSync(join(folder, 'home/ann/stack/compose.yaml'), 0o664)
    writeData(folder, '/uploads')
    const { failure } = await bench.deploy(render({ notes: ['path: /home/ann/stack'] }))
    assert.is(failure?.code, 'application-conflict')
    assert.match(failure?.next ?? '', '"project: stack"')

    writeData(folder, '/var/lib/db')
    const keys = await expectKeys(bench, render({ notes: [] }))
    assert.equal(keys, ['project: stack', 'path: /home/ann/stack'])
    await expectSuccess(bench.deploy(render({ notes: keys })))
    assertData(folder, '/uploads', '/var/lib/db')
  }))

test("an item's project is taken over with the printed keys, and an item that stays keeps its own", () => {
  const up = '{ run: [docker, compose, -f, /srv/jot/compose.yaml, up, --detach] }'
  const item = {
    'services/custom.yaml': `jot:
  hosts: [docker]
  packages: [docker.io, docker-cli, docker-compose]
  files: [/srv/jot/compose.yaml]
  onChange: [{ unit: docker.service, do: enable }, { unit: docker.service, do: start }, ${up}]
  onRemove: [{ run: [docker, compose, --project-name, jot, down] }]
`,
    'files/docker/srv/jot/compose.yaml': compose,
  }
  return withAppHosts(renderAppLab(withoutShop, item), async (bench, folder) => {
    await expectSuccess(bench.deploy(renderAppLab(withoutShop, item)))
    writeData(folder, '/uploads', '/var/lib/db')
    await expectNoRefusal(bench, render({ notes: [] }, projectFiles, item))

    const keys = await expectKeys(bench, render({ notes: [] }))
    assert.equal(keys, ['project: jot', 'path: /srv/jot'])
    await expectSuccess(bench.deploy(render({ notes: keys })))
    assertData(folder, '/uploads', '/var/lib/db')
  })
})

test('a file of variables is never shown, and is saved when it is adopted', () =>
  withAppHosts(render({ notes: [] }), async (bench, folder) => {
    runProjectByHand(folder, '/opt/notes', { ...projectFiles, '.env': 'DB=swordfish\n' })
    writeData(folder, '/uploads', '/var/lib/db')
    const lab = render({ notes: [] }, { ...projectFiles, '.env': 'DB=other\n' })
    const outcome = await bench.deploy(lab)
    assert.equal([outcome.failure?.code, outcome.failure?.where], ['unmanaged-files', 'docker:/opt/notes/.env'])
    assert.not.match(JSON.stringify([outcome, bench.events]), 'swordfish')

    await expectSuccess(bench.deploy(lab, { adopt: true }))
    assertData(folder, '/uploads', '/var/lib/db')
    const saved = readdirSync(join(folder, 'var/lib/quorate/adopted'), { recursive: true, withFileTypes: true })
    const texts = saved.filter((each) => each.isFile()).map((each) => readFileSync(join(each.parentPath, each.name)))
    assert.ok(texts.map(String).includes('DB=swordfish\n'))
  }))

test('a takeover without the old Compose file says that it cannot be undone', () =>
  withAppHosts(render({ notes: [] }), async (bench, folder) => {
    runProjectByHand(folder, '/tmp/notes', projectFiles)
    const listWarnings = async () => (await expectNoRefusal(bench, render({ notes: [] }))).warnings ?? []
    assert.equal(await listWarnings(), [])

    rmSync(join(folder, 'tmp/notes/compose.yaml'))
    assert.match(
      (await listWarnings()).join('\n'),
      /no longer has \/tmp\/notes\/compose.yaml; .* cannot be started again/,
    )
  }))

test.run()
