/**
 * Two keepalived.conf files count as equivalent only if keepalived parses them identically. The tests compare its
 * configuration dumps.
 */
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { isEquivalentConfig } from '../../scripts/lib/bundle/equivalent-config.ts'
import { testUnlessSkipped } from '../tools/unless.ts'
import { withTempFolder } from '../tools/folders.ts'
import { inNamespace, daemonSkipReason } from './daemons/namespace.ts'

const syntax = { comments: '#!', between: ' ', order: 'lines', form: 'keepalived.conf' } as const
const same = (one: string, other: string) => isEquivalentConfig(syntax, one, other)

const script = 'vrrp_script web {\n  script "/usr/bin/true web"\n  interval 2\n}\n'
const secure = 'global_defs {\n  script_user root\n  enable_script_security\n}\n'
const instance = (lines: string, address = '10.0.0.1/24') =>
  `vrrp_instance VI_1 {\n  interface eth0\n  virtual_router_id 51\n${lines}  virtual_ipaddress {\n    ${address}\n  }\n}\n`
const plain = instance('')
const tracked = instance('  track_script {\n    web\n  }\n')

const alike: readonly (readonly [one: string, other: string])[] = [
  [plain, instance('  state BACKUP\n  priority 100 # mine\n  advert_int 1\n\n  version 2\n', '10.0.0.1/24 dev eth0')],
  [instance('  priority 150\n  state MASTER\n'), instance('  state MASTER\n! his\n  priority 150\n')],
  [instance('', '10.0.0.1'), instance('', '10.0.0.1/32')],
  [secure + script + tracked, `${secure}${script}${tracked}`.replace('\n  track_script', '\n\n  track_script')],
  [
    instance('  authentication {\n    auth_type PASS\n    auth_pass abcd\n  }\n'),
    instance('  authentication {\n    auth_pass abcd\n    auth_type PASS\n  }\n'),
  ],
]

const unlike: readonly (readonly [one: string, other: string])[] = [
  [plain, instance('  state MASTER\n')],
  [plain, instance('', '10.0.0.1')],
  [plain, instance('  advert_int 2\n')],
  [plain, instance('  nopreempt\n')],
  [plain, instance('  garp_master_refresh 60\n')],
  [plain, instance('  unicast_peer {\n    10.0.0.3\n  }\n')],
  [plain, `global_defs {\n  vrrp_version 3\n}\n${plain}`],
  // keepalived does not find a script that is defined after the instance that references it.
  [secure + script + tracked, secure + tracked + script],
]

test('explicit defaults, order, spacing and comments do not affect equivalence', () => {
  for (const [one, other] of alike) assert.ok(same(one, other), other)
})

test('files that keepalived reads differently are not equivalent', () => {
  for (const [one, other] of unlike) assert.not.ok(same(one, other), other)
})

test('files that cannot be compared safely are not equivalent', () => {
  for (const more of [
    'include /etc/keepalived/more\n',
    '$NAME=1\n',
    'notify "a # b"\n',
    'notify a\\\n',
    'notify "a  b"\n',
  ])
    assert.not.ok(same(plain + more, `${plain}\n${more}`), more)
  assert.not.ok(same(instance('  priority 100\n  priority 150\n'), instance('  priority 150\n')))
})

/** $1: a folder with the files 0, 1, …; $2: the number of files. Prints keepalived's parsed configuration for each. */
const asked = `
ip link set lo up; ip link add eth0 type veth peer name far; ip addr add 10.0.0.2/24 dev eth0; ip link set eth0 up; ip link set far up
mount -t tmpfs tmpfs /run || exit 199
cp "$1"/* /run; mount -t tmpfs tmpfs /tmp || exit 199
for name in $(seq 0 $(($2 - 1))); do
  echo "== $name"
  keepalived -n -l -P -f /run/$name -p /run/pid -r /run/vrrp >/run/log 2>&1 & pid=$!
  for _ in $(seq 400); do grep -qs 'Entering BACKUP' /run/log && break; sleep 0.05; done
  kill -s $(keepalived --signum=DATA) $pid
  for _ in $(seq 400); do grep -qs '< Interfaces >' /tmp/keepalived.data && break; sleep 0.05; done
  sed -n '/< VRRP Topology >/,/< VRRP Sockpool >/p' /tmp/keepalived.data
  kill -9 $pid $(cat /run/vrrp); wait $pid; rm -f /tmp/keepalived* /run/vrrp /run/pid /run/log
done
exit 0
`

const it = testUnlessSkipped(daemonSkipReason('keepalived', 'ip'), test)

/** Lines of runtime state, which vary between runs. */
const passing = /^ *(?:State|Master router|Master priority|Last transition|Read timeout|Master down timer|fd_in) /

it('the real keepalived agrees on which files are equivalent', () =>
  withTempFolder((folder) => {
    const texts = [...alike, ...unlike].flat()
    for (const [index, text] of texts.entries()) writeFileSync(join(folder, String(index)), text)
    const { stdout, stderr } = inNamespace(asked, folder, String(texts.length))
    const read = stdout
      .split(/^== \d+\n/m)
      .slice(1)
      .map((text) => text.split('\n').filter((line) => !passing.test(line)))
    assert.is(read.length, texts.length, stderr)
    assert.ok(
      read.every((lines) => lines.some((line) => line.includes('Virtual Router ID = 51'))),
      stdout + stderr,
    )
    for (const [index, [one]] of alike.entries()) assert.equal(read[index * 2], read[index * 2 + 1], one)
    for (const [index, [, other]] of unlike.entries()) {
      const at = (alike.length + index) * 2
      assert.not.equal(read[at], read[at + 1], other)
    }
  }))

test.run()
