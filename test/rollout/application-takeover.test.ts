/** What a plan runs when a Compose project passes from a custom item to an application, and back. */
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import type { Rollout } from '../../scripts/lib/rollout/rollout.ts'
import type { CustomItem } from '../deployment/labs/custom-items.ts'
import { listActions, listWaves, planSketches, planSketchRollback, type LabSketch } from './application-labs.ts'

const run = (command: string) => ({ run: command.split(' ') })
const shell = (script: string) => ({ run: ['sh', '-c', script] })
const startDocker = ['enable', 'start'].map((verb) => ({ unit: 'docker.service', do: verb }))
const compose = 'services: { web: { image: "example/web:1.0" } }\n'
const unitOrigins = {
  n1: { 'docker.service': 'disabled', 'docker.socket': 'disabled', 'wiki.service': 'disabled' },
} as const
const wiki = { apps: { wiki: {} } }
const up = 'quorate-app up wiki'

function recipe(folder: string, project = 'wiki'): CustomItem {
  return {
    layer: 'monitoring',
    files: { [`${folder}/compose.yaml`]: compose, [`${folder}/extra.env`]: 'A=1\n' },
    onChange: [...startDocker, run(`docker compose -f ${folder}/compose.yaml up --detach`)],
    onRemove: [run(`docker compose --project-name ${project} down`)],
  }
}

const plan = (from: LabSketch, to: LabSketch) => planSketches(from, to, { unitOrigins })
const listCommands = (rollout: Rollout) => listActions(rollout).filter((act) => !/^(?:enable|start) /.test(act))

for (const [moved, item] of Object.entries({
  all: { ...recipe('/opt/wiki'), files: { '/opt/wiki/compose.yaml': compose } },
  some: recipe('/opt/wiki'),
  none: recipe('/srv/stack'),
})) {
  const old = { items: { stack: item } }
  const itemUp = `docker compose -f ${Object.keys(item.files)[0]} up --detach`

  test(`nothing stops in a takeover of ${moved} of the files, nor in its rollback at any point`, () => {
    const rollout = plan(old, wiki)
    assert.equal(listActions(rollout), [up])
    assert.equal(listWaves(rollout), ['apps@n1', 'apps.wiki@n1', ...(moved === 'all' ? [] : ['custom.stack@n1'])])
    assert.equal(listCommands(planSketchRollback(old, wiki)), [itemUp, up])
    assert.equal(listCommands(planSketchRollback(old, wiki, 2)), moved === 'none' ? [up] : [itemUp, up])
    assert.equal(listWaves(planSketchRollback(old, wiki, 1)), ['apps@n1'])
  })

  test(`the revert of a takeover of ${moved} of the files hands the project back, and so does its rollback`, () => {
    assert.equal(listCommands(plan(wiki, old)), [itemUp, 'quorate-app release wiki'])
    for (const confirmed of [1, 2, 3]) assert.equal(listCommands(planSketchRollback(wiki, old, confirmed)), [up])
  })
}

for (const [how, item] of Object.entries({
  'only its Compose file': { files: { '/opt/wiki/docker-compose.yml': compose }, onRemove: [run('stop-wiki')] },
  'a script': { files: { '/srv/a.yml': compose }, onRemove: [shell('/usr/bin/docker-compose -p wiki down || true')] },
  'an option with "="': {
    files: { '/srv/a.yml': compose },
    onRemove: [run('docker compose --project-name=wiki stop')],
  },
  'the name of its folder': {
    files: { '/srv/wiki/compose.yml': compose },
    onChange: [shell('cd /srv/wiki && docker compose up -d')],
    onRemove: [run('stop-wiki')],
  },
})) {
  test(`an item is recognized by ${how}`, () => {
    assert.equal(listActions(plan({ items: { item } }, wiki)), [up])
  })
}

test('an item with another project is stopped first, even in the same folder', () => {
  for (const folder of ['/opt/blog', '/opt/wiki'])
    assert.equal(listActions(plan({ items: { blog: recipe(folder, 'blog') } }, wiki)), [
      'docker compose --project-name blog down',
      up,
    ])
})

test('an item that only uses the project is removed as usual, and does not inherit it', () => {
  const backup = {
    files: { '/etc/backup': 'text\n' },
    onChange: [run('docker compose -p wiki exec web dump')],
    onRemove: [run('unregister')],
  }
  assert.equal(listActions(plan({ ...wiki, items: { backup } }, wiki)), ['unregister'])
  assert.equal(listActions(plan({ ...wiki, items: { backup } }, { items: { backup } })), ['quorate-app down wiki wiki'])
})

test('an item with two projects stops only the one that no application has taken', () => {
  const [first, second] = [recipe('/opt/wiki'), recipe('/opt/blog', 'blog')]
  const join = (key: string) => [first[key], second[key]].flat()
  const both = { files: { ...first.files, ...second.files }, onChange: join('onChange'), onRemove: join('onRemove') }
  assert.equal(listActions(plan({ items: { both } }, wiki)), [up, 'docker compose --project-name blog down'])
  const rest = listCommands(plan({ items: { both } }, { ...wiki, items: { both: second } }))
  assert.equal(rest, [up, 'docker compose -f /opt/blog/compose.yaml up --detach'])
})

test('the application starts again after the unit that has wrapped Compose is stopped', () => {
  const files = { '/opt/wiki/compose.yaml': compose, '/etc/systemd/system/wiki.service': '[Service]\n' }
  const onChange = ['enable', 'restart'].map((verb) => ({ unit: 'wiki.service', do: verb }))
  const acts = listActions(plan({ items: { wiki: { files, onChange } } }, wiki))
  assert.equal(acts, [up, 'stop wiki.service', 'disable wiki.service', up])
})

test('Docker keeps running when the item that has started it goes, and when the last application does', () => {
  const docker = {
    files: { '/etc/docker/daemon.json': '{}\n' },
    onChange: [...startDocker, { unit: 'docker.socket', do: 'enable' }],
  }
  const onRemove = [run('systemctl disable --now docker'), run('apt-get -y purge docker.io'), run('notify')]
  assert.equal(listActions(plan({ ...wiki, items: { docker } }, wiki)), [])
  assert.equal(listActions(plan({ ...wiki, items: { docker: { ...docker, onRemove } } }, wiki)), ['notify'])
  assert.equal(listActions(plan({ ...wiki, items: { docker } }, {})), ['quorate-app down wiki wiki'])
  assert.ok(listActions(plan({ items: { docker } }, {})).includes('stop docker.service'))
})

test('a file that the application has under "initial", or still mounts, stays on the host', () => {
  const listStaying = (from: LabSketch, to: LabSketch) =>
    plan(from, to)
      .waves.flat()
      .flatMap(({ writes }) => writes[0]!.changes.flatMap(({ stays, path }) => (stays ? path : [])))
  const files = { 'extra.env': 'A=1\n' }
  const initial = { apps: { wiki: { files, initial: ['extra.env'] } } }
  const old = { items: { stack: recipe('/opt/wiki') } }
  assert.equal(listStaying(old, wiki), [])
  assert.equal(listStaying(old, initial), ['/opt/wiki/extra.env'])
  assert.equal(listStaying(old, { apps: { wiki: { web: { volumes: ['./extra.env:/env'] } } } }), [
    '/opt/wiki/extra.env',
  ])
  assert.equal(listStaying({ apps: { wiki: { files } } }, initial), ['/opt/wiki/extra.env'])
})

test.run()
