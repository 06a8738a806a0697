/** A running container's /etc/hosts follows its address and its name. The simulated "pct start" writes no such file. */
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { wrapProgram } from '../../deploy/operation-reports/check-reports.ts'
import { customItemFiles } from '../../deployment/labs/custom-items.ts'
import { shopFile, wikiFile, withBackedUpLab, type RecoveryBench } from '../../procedures/restore/recovery-bench.ts'

const formatHosts = (address: string, name = 'wiki') => `127.0.0.1\tlocalhost
192.0.2.110 wiki printer
# --- BEGIN PVE ---
::1 localhost.localnet localhost
${address} ${name}.example.org ${name}
192.0.2.110 wiki-old
# --- END PVE ---
192.0.2.7 wiki
`
const at = (address: string) => ({ 'guests/wiki.yaml': wikiFile({ addresses: { public: address } }) })

async function deploy(bench: RecoveryBench, files: Readonly<Record<string, string | null>>, expectedExit = 0) {
  await bench.commit(files)
  const { exit, printed, failure } = await bench.deploy()
  assert.is(exit, expectedExit, printed + JSON.stringify(failure))
  return bench.read('wiki', 'etc/hosts')
}

function withStartedContainer(use: (bench: RecoveryBench) => Promise<void>): Promise<void> {
  return withBackedUpLab(async (bench) => {
    await deploy(bench, { 'services/hosts.yaml': null })
    bench.write('wiki', 'etc/hostname', 'wiki\n')
    bench.write('wiki', 'etc/hosts', formatHosts('192.0.2.110'))
    await use(bench)
  })
}

test('only its own line follows a new address, a rollback and a revert', () =>
  withStartedContainer(async (bench) => {
    assert.is(await deploy(bench, at('192.0.2.61')), formatHosts('192.0.2.61'))

    const onChange = [{ run: ['sh', '-c', 'cp "$QUORATE_ROOT/etc/hosts" "$QUORATE_ROOT/seen" && false'] }]
    const failing = customItemFiles({
      last: { hosts: ['wiki'], layer: 'monitoring', files: { '/etc/motd': 'Hi\n' }, onChange },
    })
    assert.is(await deploy(bench, { ...at('192.0.2.62'), ...failing }, 3), formatHosts('192.0.2.61'))
    assert.is(bench.read('wiki', 'seen'), formatHosts('192.0.2.62'))

    const reverted = { ...at('192.0.2.110'), 'services/custom.yaml': null, 'files/all/etc/motd': null }
    assert.is(await deploy(bench, reverted), formatHosts('192.0.2.110'))

    bench.write('wiki', 'etc/.pve-ignore.hosts', '')
    assert.is(await deploy(bench, at('192.0.2.63')), formatHosts('192.0.2.110'))
  }))

test('the line is restored if the step that changed the address fails', () =>
  withStartedContainer(async (bench) => {
    // The first reboot fails, and leaves the container running.
    const failOnce = 'if [ "$1" = reboot ] && mkdir "$QUORATE_ROOT/rebooted" 2>/dev/null; then exit 1; fi'
    wrapProgram({ root: bench.folders.hosts }, 'pct', failOnce)
    const create = { mounts: { '/srv': { disk: '2GiB' } }, features: ['keyctl'] }
    const withReboot = { 'guests/wiki.yaml': wikiFile({ addresses: { public: '192.0.2.61' }, create }) }
    assert.is(await deploy(bench, withReboot, 3), formatHosts('192.0.2.110'))
  }))

test('the line also follows in a container that was migrated by hand', () =>
  withStartedContainer(async (bench) => {
    bench.sh('pve1', 'pct migrate 110 pve2 --restart')
    assert.is(await deploy(bench, at('192.0.2.61')), formatHosts('192.0.2.61'))
  }))

test('a renamed container gets its name at once', () =>
  withStartedContainer(async (bench) => {
    const renamed = {
      'guests/wiki.yaml': null,
      'guests/docs.yaml': wikiFile(),
      'guests/shop.yaml': shopFile({ after: [] }),
    }
    assert.is(await deploy(bench, renamed), formatHosts('192.0.2.110', 'docs'))
    assert.is(bench.read('wiki', 'etc/hostname'), 'docs\n')
  }))

test.run()
