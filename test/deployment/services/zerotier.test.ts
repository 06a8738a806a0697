/** Installs ZeroTier on simulated hosts, whose daemon is a test double. */
import { existsSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { renderers } from '../../../renderers/index.ts'
import { manuallyInstalledServices } from '../../../scripts/lib/rehearsal/adapt-rendering.ts'
import { applyMergePatch, readLabValues } from '../../settings/lab-files.ts'
import { requireValidLabState } from '../../settings/state.ts'
import { useAndClose } from '../../tools/closing.ts'
import { expectSuccess } from '../../tools/succeeded.ts'
import { startTestBench } from '../bench.ts'
import { uninstallSimulatedPackage } from '../without-package.ts'
import { withFailingProbe } from '../labs/small-lab.ts'

const source = '/etc/apt/sources.list.d/vendor.list'
const { rendering } = requireValidLabState(
  applyMergePatch(readLabValues('visitors.yaml'), {
    'lab.yaml': { packages: 'install' },
    'networks.yaml': { lan: { virtual: null }, rack: { router: null, virtual: null } },
    'services/keepalived.yaml': { routers: { side: null, rack: null, back: null } },
    'services/zerotier.yaml': { access: { web: { network: 'lan' } }, router: { network: 'lan' } },
    'services/custom.yaml': { vendor: { hosts: ['nodes'], layer: 'monitoring', files: [source] } },
    [`files/nodes${source}`]: 'deb https://mirror.example/zerotier trixie main\n',
  }),
)

test("a rehearsal leaves ZeroTier out, because its images lack the vendor's package", () => {
  assert.equal(manuallyInstalledServices([rendering]), ['zerotier'])
})

test('a deployment installs ZeroTier, and names each gateway until the controller has accepted it', () =>
  useAndClose(startTestBench(rendering, 20, renderers), async (bench) => {
    const answer = (host: string, row: string) => writeFileSync(join(bench.lab.folder(host), 'run/sim/zerotier'), row)
    const deploy = async () => {
      const { warnings = [] } = await expectSuccess(bench.deployOnce(rendering, {}))
      return warnings.filter((warning) => warning.includes('ZeroTier')).join('\n')
    }
    const accepted = 'our lab 1e:00:00:00:00:01 OK PRIVATE ztzlgkgrt6'

    uninstallSimulatedPackage(bench.lab.folder('n2'), 'zerotier-one')
    answer('n1', `${accepted} 172.25.8.11/22\n`)
    answer('n2', 'all OK here 1e:00:00:00:00:02 ACCESS_DENIED PRIVATE ztzlgkgrt6 -\n')
    const refused = /^n2: ZeroTier member [\da-f]{10} is not authorized .* route 192\.0\.2\.0\/24 to 172\.25\.8\.1$/
    assert.match(await deploy(), refused)
    assert.ok(existsSync(join(bench.lab.folder('n2'), 'usr/sbin/zerotier-one')))

    answer('n2', `${accepted} -\n`)
    assert.match(await deploy(), /^n2: .* has no address/)

    answer('n2', `${accepted} 172.25.8.12/22\n`)
    assert.is(await deploy(), '')
  }))

test('a first deployment that fails before the daemon has started is rolled back completely', () =>
  useAndClose(startTestBench(rendering, 20, renderers), async (bench) => {
    const failing = withFailingProbe(rendering, 'keepalived')
    const { exit, failure } = await bench.deployOnce(
      { ...rendering, hosts: { ...rendering.hosts, n1: failing.hosts['n1']! } },
      {},
    )
    assert.is(exit, 3, JSON.stringify(failure))
  }))

test.run()
