/**
 * What happens before and after a package installation on a host. apt and systemd are test doubles that reproduce
 * observed output.
 */
import { execFileSync } from 'node:child_process'
import { readlinkSync } from 'node:fs'
import * as assert from 'uvu/assert'
import { fullHostShellScript } from '../../../scripts/lib/host-script/host-script.ts'
import { suiteWithHost, type LocalHost } from '../../deployment/local-host.ts'
import { rawQuery } from '../../deployment/raw-calls.ts'

const packages = '/var/lib/quorate/packages'
const test = suiteWithHost('an installation', { [`${packages}/wanted`]: 'app\n', [`${packages}/fresh`]: '' })

const ask = async (host: LocalHost, ...[verb = '', ...words]: readonly string[]) =>
  (await rawQuery(host.session, 'host', verb, words, [], 60_000)).records.flat()

test('a task still counts as running while systemd re-executes itself', async ({ host }) => {
  host.write('/var/lib/quorate/task/log', '')
  host.write(`${packages}/log`, '')
  const states = async () => [await ask(host, 'tasked', 'update'), await ask(host, 'installing', '0')]
  host.replace('systemctl', 'echo "Failed to retrieve unit state: Transport endpoint is not connected" >&2; exit 1')
  for (const fields of await states()) assert.ok(fields.includes('running'), fields.join(' '))
  host.replace('systemctl', 'echo inactive; exit 3')
  for (const fields of await states()) assert.not.ok(fields.includes('running'), fields.join(' '))
})

test("an installation waits for the lock of apt's lists, and keeps needrestart from restarting anything", async ({
  host,
}) => {
  host.replace('sleep', ':')
  host.replace(
    'apt-get',
    `case "$*" in *update) ;; *) exit 0 ;; esac
echo "needrestart $NEEDRESTART_MODE" >>"$QUORATE_ROOT/calls"
[ "$(wc -l <"$QUORATE_ROOT/calls")" -lt 3 ] || exit 0
echo 'E: Could not get lock /var/lib/apt/lists/lock. It is held by process 70 (apt-get)' >&2; exit 100`,
  )
  await ask(host, 'installer', 'plan')
  assert.is(host.read('/calls'), 'needrestart l\n'.repeat(3))
  assert.not.match(host.read(`${packages}/log`) ?? '', 'some package lists')
})

test('the units of a new package are masked before dpkg runs, unless the host has them already', ({ host }) => {
  const control = 'Package: app\nVersion: 1\nArchitecture: all\nMaintainer: test\nDescription: test\n'
  host.write('/tree/DEBIAN/control', control)
  for (const unit of ['app.service', 'app.socket', 'app@.service', 'old.service'])
    host.write(`/tree/usr/lib/systemd/system/${unit}`, '')
  host.write('/host.sh', fullHostShellScript)
  host.replace('systemctl', 'case $* in *old.service) echo loaded ;; show*) echo not-found ;; esac')
  const env = { PATH: `${host.root}/../bin:/usr/bin:/bin`, QUORATE_ROOT: host.root }
  const script = 'chmod 0755 tree/DEBIAN; dpkg-deb -Znone --build tree app.deb >&2; echo app.deb | sh host.sh holding'
  const output = execFileSync('sh', ['-ec', script], { cwd: host.root, env, stdio: 'pipe', encoding: 'utf8' })
  assert.is(output, '', "the hook adds nothing to apt's output")
  assert.is(host.read('/etc/systemd/system-preset/00-quorate.preset'), 'disable app.service\ndisable app.socket\n')
  assert.is(readlinkSync(`${host.root}/etc/systemd/system/app.service`), '/dev/null')
})

test.run()
