/**
 * Runs the two units of the boot guard with the real sh on a folder. The twin and the VM test boot them with systemd.
 */
import { execFileSync } from 'node:child_process'
import { existsSync } from 'node:fs'
import { join } from 'node:path'
import * as assert from 'uvu/assert'
import type { HostAction } from '../../renderers/renderer.ts'
import { uploadAndStageHostFiles } from '../../scripts/lib/hosts/client/stage.ts'
import {
  callFencedVerb,
  minimalManifest,
  contentSha256,
  suiteWithHost,
  type LocalHost,
} from '../deployment/local-host.ts'
import { decodeStuckRollback } from '../deployment/raw-calls.ts'

const test = suiteWithHost('boot guard')

async function arm(
  host: LocalHost,
  paths: readonly string[],
  { text = 'new\n', actions = [] as readonly HostAction[] } = {},
) {
  for (const path of paths) host.write(path, 'old\n')
  const file = {
    mode: '0644',
    owner: 'root:root',
    store: 'disk',
    expectedHash: contentSha256('old\n'),
    op: 'put',
    serial: null,
  } as const
  const files = paths.map((path) => ({
    ...file,
    path,
    hash: contentSha256(text),
    renderHash: contentSha256(text),
    source: Buffer.from(text),
  }))
  await uploadAndStageHostFiles(host.session, {
    host: 'host',
    generation: 'g1',
    files,
    actions,
    copyRestoreActions: [],
    record: { manifest: minimalManifest, deployed: '{}\n' },
  })
  await callFencedVerb(host, 'arm', 'g1', '600')
}

async function activate(...args: Parameters<typeof arm>) {
  await arm(...args)
  await callFencedVerb(args[0], 'activate', 'g1')
}

/** Runs the ExecStart of an installed unit. */
function start(host: LocalHost, unit: 'quorate-guard' | 'quorate-guard-early'): void {
  const [, script = '', verb = ''] =
    /^ExecStart=\/bin\/sh (\S+) (\S+)$/m.exec(host.read(`/etc/systemd/system/${unit}.service`) ?? '') ?? []
  const env = { QUORATE_ROOT: host.root, PATH: `${join(host.root, '../bin')}:/usr/bin:/bin` }
  execFileSync('/bin/sh', [join(host.root, script), verb], { env })
}

const reboots = (host: LocalHost) => host.systemctlCalls().filter((line) => line.endsWith('start reboot.target')).length
const isReverted = (host: LocalHost) => existsSync(join(host.root, 'var/lib/quorate/generations/g1/reverted'))

test("the boot guard of an older release is replaced before the next step's timer starts", async ({ host }) => {
  host.write('/etc/systemd/system/quorate-guard.service', '[Unit]\nBefore=network-pre.target sysinit.target\n')
  host.write('/var/lib/quorate/host.sh', '#!/bin/sh\n')
  const units = ['quorate-guard', 'quorate-guard-early'].map(
    (unit) => `"$QUORATE_ROOT/etc/systemd/system/${unit}.service"`,
  )
  host.replace('systemd-run', `cat ${units.join(' ')} >"$QUORATE_ROOT/seen"`)
  await arm(host, ['/etc/web/web.conf'])
  assert.match(host.read('/seen') ?? '', /^Before=.* networking\.service$[^]*^Before=.* systemd-udevd\.service/m)
  assert.ok(host.systemctlCalls().includes('daemon-reload'))
})

test('the early unit restores /etc only, because other file systems may not be mounted yet', async ({ host }) => {
  const paths = ['/etc/udev/rules.d/70-nic.rules', '/srv/web/web.conf']
  await activate(host, paths)
  start(host, 'quorate-guard-early')
  assert.equal([...paths.map((path) => host.read(path)), isReverted(host)], ['old\n', 'new\n', false])
  start(host, 'quorate-guard')
  assert.equal([...paths.map((path) => host.read(path)), isReverted(host)], ['old\n', 'old\n', true])
  assert.is(reboots(host), 0)
})

for (const [path, text, unit, expected] of [
  ['/etc/fstab', 'new\n', 'quorate-guard-early', 1],
  ['/etc/modules-load.d/lab.conf', 'new\n', 'quorate-guard', 1],
  ['/etc/sysctl.d/lab.conf', 'net.ipv4.conf.eno1.arp_ignore = 8\n', 'quorate-guard', 1],
  ['/etc/sysctl.d/lab.conf', 'net.ipv4.conf.all.arp_ignore = 8\n', 'quorate-guard', 0],
  ['/etc/network/interfaces', 'new\n', 'quorate-guard', 0],
] as const) {
  test(`${unit} ${expected === 1 ? 'reboots once' : 'does not reboot'} after rolling back "${text.trim()}" in ${path}`, async ({
    host,
  }) => {
    await activate(host, [path], { text })
    start(host, unit)
    assert.equal([host.read(path), reboots(host), isReverted(host)], ['old\n', expected, expected === 0])
    start(host, 'quorate-guard-early')
    start(host, 'quorate-guard')
    assert.equal([reboots(host), isReverted(host)], [expected, true])
  })
}

test('a unit that dies after it was restarted with the old files is reported, although systemctl exits 0', async ({
  host,
}) => {
  await activate(host, ['/etc/web/web.conf'], { actions: [{ unit: 'web.service', do: 'restart' }] })
  host.replace('systemctl', '[ "$1 $2" != "is-active web.service" ]')
  const { records } = await callFencedVerb(host, 'revert', 'g1')
  assert.is(
    decodeStuckRollback(records)?.problem,
    'systemctl start web.service (it was active before the step, but no longer is)',
  )
  assert.not.ok(isReverted(host))
})

test('a rollback stops a unit that was started as a dependency before the step reached it', async ({ host }) => {
  // Like nut-monitor.service, which wants nut-server.service.
  host.replace(
    'systemctl',
    `cd "$QUORATE_ROOT/run"
case "$1 $2" in
'restart monitor.service') touch monitor.service server.service ;;
'restart broken.service') exit 1 ;;
'is-active '*.service) test -e "$2" ;;
'stop '*) rm -f "$2" ;;
esac`,
  )
  host.write('/run/old.service', '')
  const units = ['monitor', 'broken', 'server', 'old']
  const running = () => units.filter((unit) => host.read(`/run/${unit}.service`) !== null)
  await arm(host, ['/etc/web/web.conf'], { actions: units.map((unit) => ({ unit: `${unit}.service`, do: 'restart' })) })
  assert.match(
    await callFencedVerb(host, 'activate', 'g1').then(String, String),
    'restart broken.service exited with 1',
  )
  assert.equal(running(), ['monitor', 'server', 'old'])
  await callFencedVerb(host, 'revert', 'g1')
  assert.equal([running(), isReverted(host)], [['old'], true])
})

test.run()
