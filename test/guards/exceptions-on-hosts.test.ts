/** How far the exceptions to a guard reach, for the guards that need simulated hosts. */
import { randomBytes } from 'node:crypto'
import { writeFileSync } from 'node:fs'
import { generateIdentity, identityToRecipient } from 'age-encryption'
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { renderers } from '../../renderers/index.ts'
import { mapValues } from '../../renderers/shared/collections.ts'
import type { DeployRequest } from '../../scripts/lib/engine/request.ts'
import { refused } from '../../scripts/lib/failure.ts'
import { hostFilePath, readHostFile, startDeployedBench, startTestBench, type TestBench } from '../deployment/bench.ts'
import { interceptMessages } from '../deployment/intercept-messages.ts'
import { buildGitLabFiles, startGitLab } from '../deployment/labs/git-lab.ts'
import { renderGuestLab } from '../deployment/labs/guest-lab.ts'
import { renderSmallLab, webRenderer } from '../deployment/labs/small-lab.ts'
import { withBackedUpLab } from '../procedures/restore/recovery-bench.ts'
import { ageLines, writeSopsText } from '../secrets/sops-writer.ts'
import { assertFailure } from '../tools/assert-refused.ts'
import { useAndClose } from '../tools/closing.ts'
import { assertContract } from '../contracts/contract.ts'

const changed = renderSmallLab({ body: 'two' })

const withSmallLab = (use: (bench: TestBench) => Promise<void>) =>
  useAndClose(startDeployedBench(renderSmallLab({ body: 'one' }), 10, [webRenderer]), use)

test('--override, --adopt, --without and an accepted risk cover nothing else', () =>
  withSmallLab(async (bench) => {
    const suggestions: object[] = []
    const refuse = async (options: Partial<DeployRequest>, target = changed) => {
      const outcome = await bench.deploy(target, { apply: false, ...options })
      assertContract('outcome', outcome)
      const { failure } = outcome
      if (failure?.suggests !== undefined) suggestions.push(failure.suggests)
      return `${failure?.code} ${failure?.where}`
    }

    const unless = { title: 'it is ready', run: ['systemctl', 'is-active', 'none'], exit: [0], withinSeconds: 0 }
    const hosts = mapValues(changed.hosts, (bundle, host) => ({
      ...bundle,
      parts: bundle.parts.map((part) => ({ ...part, risk: { id: `risk@${host}`, what: 'a risk', unless } })),
    }))
    assert.is(
      await refuse({ apply: true, acceptOutage: ['risk@n1', 'risk@n3'] }, { ...changed, hosts }),
      'risk-not-accepted n2',
    )

    const noAnswer = refused('host-unreachable', 'n2', { what: 'no answer', next: 'wait' })
    const connect: TestBench['connect'] = (host, route) =>
      host === 'n1' ? bench.connect(host, route) : Promise.reject(noAnswer)
    assert.is(await refuse({ connect, without: ['n3'] }), 'host-unreachable n2')
    await refuse({ connect: (host, route) => (host === 'n3' ? connect : bench.connect)(host, route) })

    for (const host of ['n1', 'n2']) writeFileSync(hostFilePath(bench, host), 'edited\n')
    const override = ['n1:/etc/web/web.conf']
    assert.is(await refuse({ override, adopt: true }), 'files-drifted n2:/etc/web/web.conf')

    writeFileSync(hostFilePath(bench, 'n2'), 'one\n')
    writeFileSync(hostFilePath(bench, 'n1', '/etc/web/key.priv'), 'by hand\n')
    const withKey = renderSmallLab({ body: 'two', more: true })
    assert.is(await refuse({ override }, withKey), 'unmanaged-files n1:/etc/web/key.priv')
    assert.equal(suggestions, [{ without: ['n3'] }, { override: ['n2:/etc/web/web.conf'] }])
  }))

test('a host whose rollback is unknown does not count as rolled back', () =>
  withSmallLab(async (bench) => {
    let isCutOff = false
    const noAnswer = refused('host-unreachable', 'n2', { what: 'no answer', next: 'wait' })
    const connect = interceptMessages(bench.connect, ({ host, verb }, send) => {
      isCutOff ||= verb === 'revert'
      // Its probes still answer, so that only the unknown state stops the rollback of n1.
      return isCutOff && host === 'n2' && verb !== 'probe' ? Promise.reject(noAnswer) : send()
    })

    const failing = renderSmallLab({ body: 'two' }, { n2: { asks: 'missing.service' } })
    const { exit, hosts } = await bench.deploy(failing, { connect })
    assert.equal([exit, hosts['n1']?.outcome, hosts['n2']?.outcome], [4, 'applied', 'unknown'])
    assert.is(readHostFile(bench, 'n1'), 'two\n')
  }))

test("accepting one node's new address accepts no other's", () => {
  const node = (id: number) =>
    `id: ${id}\naddresses: { public: { port: eno1, address: 192.0.2.1${id} }, inner: { port: eno2, address: 10.0.0.${id} } }\n`
  const render = (network: string) =>
    renderGuestLab({
      'guests/wiki.yaml': null,
      'networks.yaml':
        'public: { carrier: physical, subnets: [192.0.2.0/24] }\ninner: { carrier: physical, subnets: [10.0.0.0/24] }\n',
      'nodes/pve1.yaml': node(1),
      'nodes/pve2.yaml': node(2),
      'services/corosync.yaml': 'cluster: two\nlinks: [public]\n',
      'services/hosts.yaml': `network: ${network}\n`,
    })

  return useAndClose(startTestBench(render('public'), 10, renderers, { configured: true }), async (bench) => {
    const nodelist = { pve1: { online: 1, ip: '192.0.2.11' }, pve2: { online: 1, ip: '192.0.2.12' } }
    writeFileSync(hostFilePath(bench, 'pve1', '/etc/pve/.members'), JSON.stringify({ nodelist }))

    const { failure } = await bench.deploy(render('inner'), {
      apply: false,
      adopt: true,
      acceptOutage: ['address@pve2'],
    })
    assert.equal([failure?.code, failure?.where], ['node-identity-mismatch', 'pve1'])
  })
})

test('--create-empty, --beside and --accept-incomplete cover only the guest that they name', () =>
  withBackedUpLab(async (bench) => {
    bench.sh('pve1', 'pct set 110 --mp1 local-lvm:1,mp=/cache; rm run/backups/*; vzdump 110 --storage safe')
    await bench.loseWiki()
    assertFailure((await bench.deploy({ apply: false, createEmpty: ['shop'] })).failure, 'guest-missing', ['wiki'])

    bench.write('pve1', 'run/volumes/fast.vm-110-disk-0', 'survivor')
    assert.equal((await bench.restore({ apply: false, beside: ['shop'] })).results, ['wiki guest-conflict'])

    const { results } = await bench.restore({ beside: ['wiki'], acceptIncomplete: ['shop'] })
    assert.equal(results, ['wiki guest-incomplete'])
  }))

test('--json does not turn off the masking of secrets', async () => {
  const [password, key, identity] = ['Zq7kP2xW', randomBytes(32), await generateIdentity()]
  const age = await ageLines([await identityToRecipient(identity)], key)
  const { 'services/custom.yaml': _, ...nodes } = buildGitLabFiles(['n1', 'n2'], '', {})
  const files = {
    ...nodes,
    'networks.yaml': 'public: { carrier: physical, subnets: [192.0.2.0/24], router: 192.0.2.2 }\n',
    'services/keepalived.yaml':
      'routers: { lan: { network: public, id: 10, password: true, priorities: { n1: 250, n2: 230 } } }\n',
    'secrets.yaml': writeSopsText([['keepalived', [['lan', [['password', password]]]]]], { key, age }),
  }

  await useAndClose(startGitLab(files), async (lab) => {
    await lab.commit(files)
    const leak = refused('host-unreachable', 'n1', { what: `auth_pass ${password}`, next: 'wait' })
    process.env['SOPS_AGE_KEY'] = identity
    const { exit, out, note } = await lab
      .deploy({ json: true }, () => () => Promise.reject(leak))
      .finally(() => delete process.env['SOPS_AGE_KEY'])

    assert.is(exit, 4)
    assert.match(out, 'auth_pass ***')
    assert.not.match(out + note, password)
  })
})

test.run()
