/** upkeep and the other verbs that change a host, beside deployments, on simulated hosts. */
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs'
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { renderers } from '../../../renderers/index.ts'
import { requireRendering } from '../../../scripts/lib/bundle/lab-rendering.ts'
import { releaseHosts } from '../../../scripts/lib/deployment/release.ts'
import { waysTo } from '../../../scripts/lib/deployment/ssh/addresses.ts'
import { keepUp, type UpkeepOptions } from '../../../scripts/upkeep.ts'
import { assertRefused } from '../../tools/assert-refused.ts'
import { closing } from '../../tools/closing.ts'
import { paper } from '../../tools/paper.ts'
import { succeeded } from '../../tools/succeeded.ts'
import { fileOf, startBench } from '../bench.ts'
import { labOf, nothingSpecial, startGitLab, type GitLab } from '../labs/git-lab.ts'
import { smallRendering, web } from '../labs/small-lab.ts'

const banner = 'banner: { title: A banner, hosts: [nodes], layer: monitoring, files: [/etc/motd.d/banner] }\n'
const saying = (text: string) => labOf(['n1'], banner, { 'nodes/etc/motd.d/banner': `${text}\n` })

function update({ lab, reach }: GitLab, terminal = paper().terminal) {
  return keepUp({ ...nothingSpecial, lab, apply: true, json: true } as unknown as UpkeepOptions, terminal, reach)
}

async function release({ lab, reach, repository }: GitLab) {
  const rendering = await requireRendering(lab, repository.folder, renderers, {
    note() {},
    colour: false,
    warnings: false,
  })
  const connect = await reach.connect(waysTo(rendering, {}), { lab })
  const who = { owner: 'test', run: 'test', token: 'token', isInHistory: () => Promise.resolve(false) }
  return await releaseHosts({ rendering, hosts: ['n1'], apply: true, connect, ...who })
}

test("another lab's host, and a host that is ahead of the clone, are neither updated nor released", () =>
  closing(startGitLab(saying('one')), async (lab) => {
    const yesterday = await lab.commit(saying('one'))
    await lab.commit(saying('two'))
    assert.is((await lab.deploy()).exit, 0)
    await lab.commit({ ...saying('two'), 'lab.yaml': saying('two')['lab.yaml']!.replace('small', 'other') })
    const { printed, terminal } = paper()
    await assertRefused(update(lab, terminal), 'foreign-lab', ['"small"'])
    assert.match(printed.out, '"exit": 4')
    lab.repository.git('reset', '-q', '--hard', yesterday)
    await assertRefused(update(lab), 'hosts-ahead')
    await assertRefused(release(lab), 'hosts-ahead')
    assert.is(lab.read('n1', 'var/lib/quorate/upkeep/note'), null)
  }))

test('a corrected file reaches a host whose update has stopped with its daemon down', () =>
  closing(startBench(smallRendering({ body: 'one' }), 20, [web]), async (bench) => {
    await succeeded(bench.deploy(smallRendering({ body: 'one' })))
    mkdirSync(fileOf(bench, 'n2', 'var/lib/quorate/upkeep'))
    writeFileSync(fileOf(bench, 'n2', 'var/lib/quorate/upkeep/note'), '{"turn":{}}\n')
    writeFileSync(fileOf(bench, 'n2', 'run/sim/units/web.service'), 'ActiveState=failed\n')
    await succeeded(bench.deploy(smallRendering({ body: 'two' })))
    assert.match(readFileSync(fileOf(bench, 'n2', 'run/sim/units/web.service'), 'utf8'), /^ActiveState=active/)
  }))

test.run()
