/** A deployment sets up the quorum device of two nodes, on simulated hosts. */
import { existsSync, mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { dirname } from 'node:path'
import { execFileSync } from 'node:child_process'
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import type { DeployOutcome } from '../../../scripts/lib/engine/outcome.ts'
import { useAndClose } from '../../tools/closing.ts'
import { hostFilePath, readHostFile, type TestBench } from '../../deployment/bench.ts'
import { deviceAddress, renderPair, startPairWithDevice } from '../../deployment/labs/quorum-device-lab.ts'

const database = '/etc/corosync/qdevice/net/nssdb'
const pending = '/etc/corosync/qdevice/net/pending'
const assertDeployed = ({ exit, failure }: DeployOutcome) => assert.is(exit, 0, JSON.stringify(failure, null, 2))

function assertStopped({ exit, failure, steps }: DeployOutcome, code: string, text: string): void {
  assert.equal([exit, failure?.code, steps], [4, code, []], JSON.stringify(failure))
  assert.match(failure?.what ?? '', text)
}

function writeHostFile(bench: TestBench, host: string, path: string, content: string | Buffer): void {
  mkdirSync(dirname(hostFilePath(bench, host, path)), { recursive: true })
  writeFileSync(hostFilePath(bench, host, path), content)
}

test('one deployment forms the cluster and sets up the device, and later ones leave the device alone', () =>
  useAndClose(startPairWithDevice('proxmox'), async (bench) => {
    const lab = renderPair('proxmox')
    const planned = await bench.deploy(lab, { apply: false })
    assertDeployed(planned)
    const setup = planned.operations?.find(({ id }) => id === `quorum-device:${deviceAddress}`)
    assert.match(setup?.title ?? '', 'set up corosync-qnetd')
    assert.not.ok(existsSync(hostFilePath(bench, 'device', '/usr/bin/corosync-qnetd')))
    assertDeployed(await bench.deploy(lab))
    assert.ok(existsSync(hostFilePath(bench, 'device', '/usr/bin/corosync-qnetd')))
    assert.match(readHostFile(bench, 'n2', '/etc/pve/corosync.conf'), `host: ${deviceAddress}`)
    const key = readHostFile(bench, 'n1', `${database}/key4.db`)
    assert.is(readHostFile(bench, 'n2', `${database}/key4.db`), key)
    assert.not.match(JSON.stringify(bench.events), key.trim())

    // A run that was killed between the two nodes leaves this state.
    const messages = bench.lab.node('device').messages()
    rmSync(hostFilePath(bench, 'n2', database), { recursive: true })
    assertDeployed(await bench.deploy(lab))
    assert.is(readHostFile(bench, 'n2', `${database}/key4.db`), key)
    assert.is(bench.lab.node('device').messages(), messages)
  }))

test('without SSH access to the device, the run prints commands, rejects a wrong certificate and accepts the right one', () =>
  useAndClose(startPairWithDevice('debian'), async (bench) => {
    const lab = renderPair('debian', `{ host: 192.0.2.54, network: lan, ssh: { user: pi, port: 2222 } }`)
    const first = await bench.deploy(lab)
    assertStopped(first, 'quorum-device-setup-failed', 'not pinned')
    assert.match(first.failure?.next ?? '', `ssh -t -p 2222 pi@192.0.2.54 'sudo corosync-qnetd-certutil -s`)
    const deliver = (certificate: string) => {
      writeHostFile(bench, 'n1', '/tmp/qnetd-cacert.crt', 'CA')
      writeHostFile(bench, 'n1', '/tmp/cluster-pair.crt', certificate)
      const files = ['-C', hostFilePath(bench, 'n1', '/tmp'), 'qnetd-cacert.crt', 'cluster-pair.crt']
      writeHostFile(bench, 'n1', `${pending}/signed.tar`, execFileSync('tar', ['-cf', '-', ...files]))
    }
    const request = readFileSync(hostFilePath(bench, 'n1', `${pending}/pair.crq`), 'utf8')
    deliver('of another key')
    assertStopped(await bench.deploy(lab), 'quorum-device-setup-failed', 'belongs to another request')
    assert.not.ok(existsSync(hostFilePath(bench, 'n1', database)))
    deliver(request)
    assertDeployed(await bench.deploy(lab))
  }))

test('a device that serves a cluster of the same name, or has another daemon on its port, is left alone', () =>
  useAndClose(startPairWithDevice('debian'), async (bench) => {
    const lab = renderPair('debian')
    writeHostFile(bench, 'device', '/proc/net/tcp', '0: 00000000:151B 00000000:0000 0A\n')
    assertStopped(await bench.deploy(lab), 'quorum-device-setup-failed', 'port 5403 is in use')
    rmSync(hostFilePath(bench, 'device', '/proc/net/tcp'))
    const { packages: _, ...withoutInstalling } = lab
    assertStopped(await bench.deploy(withoutInstalling), 'quorum-device-setup-failed', 'packages: install')
    assert.not.ok(existsSync(hostFilePath(bench, 'device', '/usr/bin/corosync-qnetd')))
    writeHostFile(bench, 'device', '/run/sim/qnetd-clusters', 'other\npair\n')
    assertStopped(await bench.deploy(lab), 'quorum-device-setup-failed', 'another cluster named "pair"')
    assert.not.ok(existsSync(hostFilePath(bench, 'device', '/etc/corosync/qnetd/nssdb/cluster-pair.crt')))
  }))

test('a device is added to a running cluster only if all nodes are online, and is removed again if it does not vote', () =>
  useAndClose(startPairWithDevice('debian'), async (bench) => {
    const lab = renderPair('debian')
    const conf = () => readHostFile(bench, 'n2', '/etc/corosync/corosync.conf').replace(/config_version: \d+/, '')
    assertDeployed(await bench.deploy(renderPair('debian', null)))
    const before = conf()
    writeHostFile(bench, 'n2', '/run/sim/latency', '9000\n')
    for (const apply of [false, true])
      assertStopped(await bench.deploy(lab, { apply }), 'cluster-not-quorate', 'while all nodes are in the cluster')
    rmSync(hostFilePath(bench, 'n2', '/run/sim/latency'))
    writeHostFile(bench, 'n1', '../.lab/qnetd-down', '')
    assertStopped(await bench.deploy(lab), 'quorum-device-setup-failed', 'does not vote for n1, n2')
    assert.is(conf(), before)
    rmSync(hostFilePath(bench, 'n1', '../.lab/qnetd-down'))
    assertDeployed(await bench.deploy(lab))
    assert.match(conf(), `host: ${deviceAddress}`)
  }))

test.run()
