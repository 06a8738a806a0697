/**
 * The host states and the suggested next action that a failed run reports. Runs on simulated hosts and then follows the
 * suggestion.
 */
import { mkdirSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import type { Renderer } from '../../renderers/renderer.ts'
import { renderLab } from '../../scripts/lib/bundle/render.ts'
import type { LabRendering } from '../../scripts/lib/bundle/rendering.ts'
import type { DeployEvent } from '../../scripts/lib/hosts/event.ts'
import type { DeployOutcome } from '../../scripts/lib/engine/outcome.ts'
import { formatDeploymentOutcome } from '../../scripts/lib/review/text/outcome-text.ts'
import { hostFilePath, startTestBench, startDeployedBench } from '../deployment/bench.ts'
import { buildBareLab, renderSmallLab, webRenderer, type WebServiceSettings } from '../deployment/labs/small-lab.ts'
import { useAndClose } from '../tools/closing.ts'
import { assertFailure } from '../tools/assert-refused.ts'

const one = renderSmallLab({ body: 'one' })
const two = renderSmallLab({ body: 'two' })

const details = ({ hosts }: DeployOutcome) => Object.values(hosts).map(({ detail }) => detail)
const behind = ({ hosts }: DeployOutcome) => Object.keys(hosts).filter((host) => hosts[host]?.behind === true)

test('a refused first run reports the hosts as not deployed yet, and installing the named package is enough', () =>
  useAndClose(startTestBench(one, 20, [webRenderer]), async (bench) => {
    const program = join(bench.lab.folder('n2'), 'usr/sbin/web')
    rmSync(program)
    const refused = await bench.deploy(one)
    assert.is(refused.exit, 4)
    assert.equal(details(refused), ['not deployed yet', 'not deployed yet', 'not deployed yet'])
    assert.equal(behind(refused), ['n1', 'n2', 'n3'])
    assert.is(refused.failure?.where, 'n2')
    assert.is(refused.failure?.next, 'on n2: apt-get install web; then deploy again')
    writeFileSync(program, '')
    writeFileSync(hostFilePath(bench, 'n2'), 'by hand\n')
    const foreign = await bench.deploy(one)
    assert.is(foreign.exit, 4)
    assert.is(
      foreign.failure?.now,
      'nothing was changed on any host',
      'the others need n2, and cannot go on without it',
    )
    rmSync(hostFilePath(bench, 'n2'))
    assert.is((await bench.deploy(one)).exit, 0)
  }))

test('a host without systemd is refused both in a dry run and with --apply', () =>
  useAndClose(startTestBench(one, 20, [webRenderer]), async (bench) => {
    const booted = join(bench.lab.folder('n2'), 'run/systemd/system')
    rmSync(booted, { recursive: true })
    for (const apply of [false, true]) {
      const refused = await bench.deploy(one, { apply })
      assert.is(refused.exit, 4)
      assertFailure(refused.failure, 'host-unsupported', ['n2', 'systemd'])
      assert.match(refused.failure?.next ?? '', 'apt-get install systemd-sysv')
    }
    mkdirSync(booted)
    assert.is((await bench.deploy(one)).exit, 0)
  }))

test('a run that is refused before planning still reports which hosts are up to date and which are behind', () =>
  useAndClose(startDeployedBench(one, 20, [webRenderer]), async (bench) => {
    writeFileSync(hostFilePath(bench, 'n2'), 'by hand\n')
    const same = await bench.deploy(one)
    assert.equal(details(same), ['up to date', 'not up to date: /etc/web/web.conf', 'up to date'])
    assert.equal(behind(same), ['n2'])
    const other = await bench.deploy(two)
    assert.equal(behind(other), ['n1', 'n2', 'n3'])
    const some = await bench.deploy(two, { only: ['n1', 'n3'] })
    assert.is(some.exit, 0, 'as the message says, --only goes on without the blocked host')
    assert.equal(details(some), [
      'step 1 confirmed',
      'skipped (--only), not up to date: /etc/web/web.conf',
      'step 2 confirmed',
    ])
    assert.is((await bench.deploy(two, { override: ['n2:/etc/web/web.conf'] })).exit, 0)
  }))

test('if one manually configured host is blocked, the suggested --only deploys the others', () =>
  useAndClose(startTestBench(one, 20, [webRenderer], { configured: true }), async (bench) => {
    writeFileSync(hostFilePath(bench, 'n2'), 'mine\n')
    const refused = await bench.deploy(one)
    assert.match(refused.failure?.next ?? '', /only n2 is blocked, .* --only n1 n3$/)
    assert.is((await bench.deploy(one, { only: ['n1', 'n3'] })).exit, 0)
  }))

/** The same service without groups, so that the hosts' steps run in parallel. */
const withoutGroups: Renderer = { ...webRenderer, groups: () => [] }
const renderWithoutGroups = (settings: WebServiceSettings) =>
  renderLab({ ...buildBareLab(['n1', 'n2'], 'root'), services: { web: { ...settings } } }, [withoutGroups], {})
    .rendering

test('if two parallel steps fail and one rollback is unconfirmed, the advice is to check that host', () =>
  useAndClose(startDeployedBench(renderWithoutGroups({ body: 'one' }), 20, [withoutGroups]), async (bench) => {
    const report = (event: DeployEvent) => {
      if (event.kind === 'phase' && event.phase === 'activated' && event.hosts.includes('n2'))
        void bench.lab.node('n2').kill()
    }
    const failed = await bench.deploy(renderWithoutGroups({ body: 'two', asks: 'missing.service' }), { report })
    assert.is(failed.exit, 4, JSON.stringify(failed.failure))
    assert.equal([failed.hosts['n1']?.outcome, failed.hosts['n2']?.outcome], ['reverted', 'unknown'])
    assert.match(failed.failure?.now ?? '', 'n1: rolled back by quorate')
    assert.match(failed.failure?.now ?? '', 'at the latest when it boots')
    assert.match(failed.failure?.next ?? '', /^check n2, then deploy again/)
    await bench.lab.node('n2').boot()
    assert.is((await bench.deploy(renderWithoutGroups({ body: 'two' }))).exit, 0)
  }))

test('during another deployment, a dry run mentions it, and --apply changes nothing and names the lease holder', () =>
  useAndClose(startDeployedBench(one, 20, [webRenderer]), async (bench) => {
    const looked: string[] = []
    const others: Promise<DeployOutcome>[] = []
    const waiting = (event: DeployEvent) => {
      if (event.kind === 'waiting') looked.push(event.detail)
    }
    const going = await bench.deploy(two, {
      report: (event) => {
        if (event.kind !== 'lease') return
        others.push(
          bench.deploy(two, { apply: false, report: waiting }),
          bench.deploy(two, { owner: 'the second', report: () => {} }),
        )
      },
    })
    assert.is(going.exit, 0)
    const second = (await Promise.all(others))[1]
    assert.match(looked.join(), 'test is deploying (by hand); --apply cannot start')
    assert.is(second?.exit, 5)
    assertFailure(second?.failure, 'lease-held', ['test'])
    assert.is(second?.failure?.now, 'nothing was changed on any host')
  }))

test('a run with nothing to do does not report a skipped host as up to date', () =>
  useAndClose(startDeployedBench(one, 20, [webRenderer]), async (bench) => {
    const look = await bench.deploy(one, { apply: false })
    assert.match(formatDeploymentOutcome(look, false), /^nothing to do: every host is up to date\n/)
    await bench.lab.node('n3').kill()
    const without = await bench.deploy(one, { apply: false, without: ['n3'] })
    assert.match(
      formatDeploymentOutcome(without, false),
      /^nothing to do in this run, but some hosts are not up to date\n/,
    )
  }))

/** Turns n3 into a guest that is reached through n1. */
function withGuest(rendering: LabRendering): LabRendering {
  const { n1, n2, n3 } = rendering.hosts
  return { ...rendering, hosts: { n1: n1!, n2: n2!, n3: { ...n3!, kind: 'guest', way: { ...n3!.way, via: ['n1'] } } } }
}

test('the advice for an unreachable guest is to start or create it, and starting it works', () =>
  useAndClose(startTestBench(withGuest(one), 20, [webRenderer]), async (bench) => {
    await bench.lab.node('n3').kill()
    const refused = await bench.deploy(withGuest(one))
    assert.is(refused.exit, 4)
    assert.match(refused.failure?.next ?? '', /start n3, or first create it .*; then deploy again/)
    assert.match(refused.failure?.next ?? '', '--without n3')
    await bench.lab.node('n3').boot()
    assert.is((await bench.deploy(withGuest(one))).exit, 0)
  }))

test.run()
