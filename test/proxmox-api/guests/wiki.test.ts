/**
 * One pull request and one deployment create a container, install its service, and make it reachable by name through
 * HAProxy. Runs on simulated hosts; test/rehearsal/machines/cached-base-and-wiki.test.ts uses real machines. The deployer is
 * killed at some of the messages. To kill it at every message:
 *
 * QUORATE_EVERY_CASE=1 npm run -s test:unit -- proxmox-api/guests/wiki
 */
import { readFileSync, readdirSync } from 'node:fs'
import { join } from 'node:path'
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { renderers } from '../../../renderers/index.ts'
import { startTestBench, type TestBench } from '../../deployment/bench.ts'
import { interceptMessages } from '../../deployment/intercept-messages.ts'
import { deployWithDisturbance, type MessageSelector } from '../../deployment/faults/disturbance.ts'
import { renderGuestLab, guestLabYaml } from '../../deployment/labs/guest-lab.ts'
import { wikiFiles, wikiDnsRecord, type WikiPlacement } from '../../deployment/labs/wiki-lab.ts'
import { useAndClose } from '../../tools/closing.ts'
import { isExhaustiveRun } from '../../tools/cases.ts'
import { expectSuccess } from '../../tools/succeeded.ts'

const around: WikiPlacement = {
  network: 'public',
  front: ['front', '192.0.2.53'],
  node: 'pve1',
  address: '192.0.2.110',
}
const dnsmasq = (more = '') => `network: public\nservers: { front: {} }\n${more}`
const common = {
  'lab.yaml': `${guestLabYaml}domain: example.lab\npackages: install\n`,
  'guests/front.yaml': 'type: lxc\nvmid: 101\nnode: pve2\naddresses: { public: 192.0.2.53 }\n',
}
const before = renderGuestLab({ ...common, 'guests/wiki.yaml': null, 'services/dnsmasq.yaml': dnsmasq() })
const after = renderGuestLab({
  ...common,
  ...wikiFiles(around),
  'services/dnsmasq.yaml': dnsmasq(`options: ['${wikiDnsRecord(around)}']\n`),
})

async function onHosts(does: (bench: TestBench) => Promise<void>) {
  await useAndClose(
    startTestBench(after, 40, renderers, { proxmox: 'clustered', uncreatedGuests: ['wiki'] }),
    async (bench) => {
      await expectSuccess(bench.deploy(before))
      await does(bench)
    },
  )
}

/** Lists the changes of the pull request that are missing on the hosts. */
function lacking({ lab }: TestBench): readonly string[] {
  const says = (host: string, path: string) => {
    try {
      return readFileSync(join(lab.folder(host), path), 'utf8')
    } catch {
      return ''
    }
  }
  const there: readonly (readonly [what: string, is: boolean])[] = [
    ['the container', /^hostname: wiki$/m.test(says('pve1', 'etc/pve/nodes/pve1/lxc/110.conf'))],
    ['one disk', readdirSync(join(lab.folder('pve1'), 'run/volumes')).length === 1],
    ['its page', says('wiki', 'etc/nginx/conf.d/wiki.conf').includes('all that we know')],
    ['its HAProxy backend', /server wiki 192\.0\.2\.110:8080/.test(says('front', 'etc/haproxy/haproxy.cfg'))],
    ['its name', says('front', 'etc/dnsmasq.conf').includes(wikiDnsRecord(around))],
  ]
  return there.flatMap(([what, is]) => (is ? [] : [what]))
}

test('after a kill at any message, the next run deploys the whole wiki, and a further run has nothing to do', async () => {
  const all: MessageSelector[] = []
  await onHosts(async (bench) => {
    const connect = interceptMessages(bench.connect, ({ host, verb, nth }, send) => {
      all.push({ host, verb, nth })
      return send()
    })
    const whole = await bench.deploy(after, { connect })
    assert.equal([whole.exit, lacking(bench)], [0, []], JSON.stringify(whole.failure))
    const again = await bench.deploy(after)
    assert.equal([again.exit, again.steps], [0, []])
  })
  const asks = ['inspect', 'fencing', 'look', 'probe', 'show']
  const writing = all.filter(({ verb }) => !asks.includes(verb))
  const few = [0.3, 0.6, 0.9].map((part) => writing[Math.floor(part * writing.length)] as MessageSelector)
  const faults: string[] = []
  let met = 0
  for (const at of isExhaustiveRun ? writing : few) {
    await onHosts(async (bench) => {
      const held = { bench, clock: bench.lab.clock, note: () => {} }
      const { wasInjected } = await deployWithDisturbance(
        held,
        { kind: 'fault', fault: 'killed', when: 'after', at },
        after,
      )
      if (wasInjected) met += 1
      await bench.lab.clock.sleep(130_000)
      const next = await bench.deploy(after)
      const left = lacking(bench)
      const again = await bench.deploy(after)
      if (next.exit !== 0 || left.length > 0 || again.steps.length > 0)
        faults.push(`${at.verb} ${at.nth} to ${at.host}: ${next.failure?.what ?? ''} ${left.join(', ')}`)
    })
  }
  assert.equal(faults, [])
  assert.ok(met > 0, 'at least one run was killed')
})

test.run()
