/** How a deployment orders certificates, on simulated hosts whose ACME client is a test double. */
import { existsSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { renderers } from '../../../renderers/index.ts'
import { queryLabDriftStatus } from '../../../scripts/lib/procedures/status/drift.ts'
import { checkAllHostsReachedCommit } from '../../../scripts/lib/deploy/git-refs.ts'
import { renderLabValues } from '../../settings/state.ts'
import { buildWikiLab } from '../../renderers/acme/wiki-lab.ts'
import { useAndClose } from '../../tools/closing.ts'
import { testUnlessSkipped } from '../../tools/unless.ts'
import { startTestBench, type TestBench } from '../bench.ts'

const it = testUnlessSkipped(existsSync('/usr/bin/openssl') ? null : 'openssl not installed', test)
const hosts = ['n1', 'n2', 'n3']
const target = renderLabValues(buildWikiLab(3, { 'services/acme.yaml': { directory: 'https://ca.invalid/' } }))
const withoutCertificate = renderLabValues(
  buildWikiLab(3, {
    'services/acme.yaml': null,
    'services/haproxy.yaml': { frontends: { web: { listen: [{ network: 'lan', port: 443 }] } } },
  }),
)

/** Installs a client whose "order" exits with the host's code. Returns a function that lists the orders so far. */
function installClients(bench: TestBench, exits: readonly number[]): () => readonly string[] {
  const log = join(bench.lab.folder('n1'), 'run/sim/orders')
  writeFileSync(log, '')
  for (const [index, host] of hosts.entries()) {
    const answering = hosts.map((other) => join(bench.lab.folder(other), 'run/sim/loaded/haproxy')).join(' ')
    const script = `[ "$1" != status ] || { [ -e "$0.issued" ] || { echo 'it is missing'; exit 1; }; exit 0; }
echo "$1 ${host}, $(grep -l acme_path ${answering} | wc -l) answer" >>${log}
[ "$1" = retry ] || [ ${exits[index]} = 0 ] || { echo 'the authority says: no'; exit ${exits[index]}; }
: >"$0.issued"
`
    writeFileSync(join(bench.lab.folder(host), 'run/sim/acme-client'), script)
  }
  return () => readFileSync(log, 'utf8').split('\n').slice(0, -1)
}

it('certificates are ordered once all hosts answer the challenge, and runs fail until the order succeeds', () =>
  useAndClose(startTestBench(target, 50, renderers), async (bench) => {
    assert.is((await bench.deploy(withoutCertificate)).exit, 0)
    let orders = installClients(bench, [3, 0, 0])
    const partial = await bench.deploy(target, { only: ['n1'] })
    assert.equal([partial.failure?.next, orders()], ['deploy again without --only', []], partial.failure?.what)

    const failed = await bench.deploy(target)
    assert.equal(orders(), ['order n1, 3 answer'], 'the other hosts do not repeat a failed validation')
    assert.equal([failed.exit, failed.failure?.code], [4, 'task-failed'])
    assert.is(failed.failure?.what, 'ordering the certificate "wiki" failed on n1: the authority says: no')
    assert.ok(failed.steps.every(({ outcome }) => outcome === 'confirmed'))
    // The commit that fixes the order must not be held back.
    assert.is(checkAllHostsReachedCommit(failed, { apply: true, only: [], without: [] }, hosts).kind, 'complete')
    assert.is(failed.failedFiles, undefined)

    const status = await queryLabDriftStatus(target, hosts, bench.connect)
    assert.equal([status.hosts['n1']?.troubles, status.hosts['n1']?.drift], [['it is missing'], []])
    const dryRun = await bench.deploy(target, { apply: false })
    assert.equal([dryRun.warnings?.[0], orders().length], ['n1: it is missing', 1])

    orders = installClients(bench, [75, 0, 0])
    assert.is((await bench.deploy(target)).exit, 0)
    assert.is((await bench.deploy(target)).exit, 0)
    assert.equal(
      orders().map((line) => line.split(',')[0]),
      ['order n1', 'order n2', 'order n3', 'retry n1'],
    )
  }))

test.run()
