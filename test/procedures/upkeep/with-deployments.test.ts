/** How upkeep and the other commands that change a host interact with deployments, on simulated hosts. */
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs'
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { renderers } from '../../../renderers/index.ts'
import { renderLabOrThrow } from '../../../scripts/lib/bundle/load-lab.ts'
import { releaseHosts } from '../../../scripts/lib/procedures/release.ts'
import { mergeSshRoutes } from '../../../scripts/lib/ssh/routes.ts'
import { runStatusCommand } from '../../../scripts/commands/status.ts'
import { runUpkeepCommand, type UpkeepCommandOptions } from '../../../scripts/commands/upkeep.ts'
import { assertRefused } from '../../tools/assert-refused.ts'
import { useAndClose } from '../../tools/closing.ts'
import { recordingTerminal } from '../../tools/recording-terminal.ts'
import { expectSuccess } from '../../tools/succeeded.ts'
import { hostFilePath, startTestBench } from '../../deployment/bench.ts'
import { buildGitLabFiles, plainDeployOptions, startGitLab, type GitLab } from '../../deployment/labs/git-lab.ts'
import { installSimulatedCeph } from '../../deployment/labs/simulated-ceph.ts'
import { renderSmallLab, webRenderer } from '../../deployment/labs/small-lab.ts'
import { outdatedCheckout } from '../../tools/fake-checkout.ts'

const banner = 'banner: { title: A banner, hosts: [nodes], layer: monitoring, files: [/etc/motd.d/banner] }\n'
const labWithBanner = (text: string) => buildGitLabFiles(['n1'], banner, { 'nodes/etc/motd.d/banner': `${text}\n` })

function update({ lab, reach }: GitLab, terminal = recordingTerminal().terminal) {
  return runUpkeepCommand(
    { ...plainDeployOptions, lab, apply: true, json: true } as unknown as UpkeepCommandOptions,
    terminal,
    reach,
  )
}

async function release({ lab, reach, repository }: GitLab) {
  const rendering = await renderLabOrThrow(lab, repository.folder, renderers, {
    note() {},
    colour: false,
    warnings: false,
  })
  const connect = await reach.connect(mergeSshRoutes(rendering, {}), { lab })
  const who = { owner: 'test', run: 'test', token: 'token', checkout: outdatedCheckout }
  return await releaseHosts({ rendering, hosts: ['n1'], apply: true, connect, ...who })
}

test("another lab's host, and a host that is ahead of the clone, are neither updated nor released", () =>
  useAndClose(startGitLab(labWithBanner('one')), async (lab) => {
    const yesterday = await lab.commit(labWithBanner('one'))
    await lab.commit(labWithBanner('two'))
    assert.is((await lab.deploy()).exit, 0)
    await lab.commit({
      ...labWithBanner('two'),
      'lab.yaml': labWithBanner('two')['lab.yaml']!.replace('small', 'other'),
    })
    const { printed, terminal } = recordingTerminal()
    await assertRefused(update(lab, terminal), 'foreign-lab', ['"small"'])
    assert.match(printed.out, '"exit": 4')
    lab.repository.git('reset', '-q', '--hard', yesterday)
    await assertRefused(update(lab), 'hosts-ahead')
    await assertRefused(release(lab), 'hosts-ahead')
    assert.is(lab.read('n1', 'var/lib/quorate/upkeep/note'), null)
  }))

test('a corrected file can be deployed to a host whose update has stopped with its daemon down', () =>
  useAndClose(startTestBench(renderSmallLab({ body: 'one' }), 20, [webRenderer]), async (bench) => {
    await expectSuccess(bench.deploy(renderSmallLab({ body: 'one' })))
    mkdirSync(hostFilePath(bench, 'n2', 'var/lib/quorate/upkeep'))
    writeFileSync(hostFilePath(bench, 'n2', 'var/lib/quorate/upkeep/note'), '{"turn":{}}\n')
    writeFileSync(hostFilePath(bench, 'n2', 'run/sim/units/web.service'), 'ActiveState=failed\n')
    await expectSuccess(bench.deploy(renderSmallLab({ body: 'two' })))
    assert.match(readFileSync(hostFilePath(bench, 'n2', 'run/sim/units/web.service'), 'utf8'), /^ActiveState=active/)
  }))

test('status reports the noout that a killed run left, and upkeep removes it and suggests a ceph.yaml', () =>
  useAndClose(startGitLab(labWithBanner('one')), async (lab) => {
    await lab.commit(labWithBanner('one'))
    const ceph = installSimulatedCeph((host) => lab.hosts.folder(host), { monitors: ['n1'], osds: ['n1'] })
    for (const osd of ['osd.0', 'osd.1']) ceph.setNoout(osd)
    mkdirSync(`${lab.hosts.folder('n1')}/var/lib/quorate/upkeep`, { recursive: true })
    writeFileSync(`${lab.hosts.folder('n1')}/var/lib/quorate/upkeep/noout`, 'osd.1\n')
    const { printed, terminal } = recordingTerminal()
    const options = { ...plainDeployOptions, lab: lab.lab, host: ['n1'] }
    await runStatusCommand(options, terminal, lab.reach)
    assert.match(printed.out, 'upkeep has set noout on osd.1,')
    assert.is(await update(lab, terminal), 0)
    assert.equal([ceph.listNoout(), lab.read('n1', 'var/lib/quorate/upkeep/noout')], [['osd.0'], null])
    assert.match(JSON.stringify(printed), /services\/ceph\.yaml.*monitors: \[n1\]/)
  }))

test.run()
