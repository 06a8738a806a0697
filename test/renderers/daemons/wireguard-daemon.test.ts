/**
 * Runs a tunnel's rendered commands with the real wg-quick, and checks that they remove only interfaces that quorate
 * created.
 */
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { wireguard } from '../../../renderers/wireguard/index.ts'
import { testUnlessSkipped } from '../../tools/unless.ts'
import { withLabValue } from '../with-lab-value.ts'
import { loadTestLab } from '../lab-folder.ts'
import { daemonSkipReason, runWithUnitFunctions } from './namespace.ts'

const it = testUnlessSkipped(daemonSkipReason('wg-quick', 'wireguard-go', 'ip', 'ping'), test)
const withDetours = await loadTestLab('tunnel')
const plain = withLabValue(withDetours, ['services', 'wireguard', 'networks', 'fast', 'detours'], false)

/** `create NAME KEY ALLOWED` creates a tunnel that is not in the rendered files. */
const prepare = `
mount -t tmpfs tmpfs /etc/wireguard && cp -r "$1/etc/wireguard" /etc || exit 199
unit=$1/etc/systemd/system/wg-quick@fast.service.d/quorate.conf
key=/etc/wireguard/fast.d/key
wg genkey >/run/other
create() {
  printf '[Interface]\\nPrivateKey = %s\\nTable = off\\n[Peer]\\nPublicKey = %s\\nAllowedIPs = %s\\n' "$(cat $2)" "$(wg genkey | wg pubkey)" $3 >/run/$1.conf
  wg-quick up /run/$1.conf >&2
}
babel=fe80::/64,ff02::1:6/128
start() { wg-quick up fast >&2; }
reload() { run_lines $unit ExecReload fast; }
stop() { run_lines $unit ExecStopPost fast; }
show() { echo "$1:" $(ip -br link | cut -d ' ' -f 1 | grep ^fast | sort); }
`

function partOf(lab: typeof plain) {
  const [part] = wireguard.parts('n1', wireguard.settings(lab)['n1']!)
  assert.ok(part)
  return part
}

it("an administrator's tunnels survive start, reload and stop, even with the same key or with babel", async () => {
  const script = `${prepare}
create fast-2 $key 10.7.0.0/24; create fast-3 /run/other $babel
start; show started; reload; show reloaded; stop; show stopped`
  assert.equal(await runWithUnitFunctions(plain, 'n1', script), [
    'started: fast fast-2 fast-3',
    'reloaded: fast fast-2 fast-3',
    'stopped: fast-2 fast-3',
  ])
})

it('a detour is removed with its file, and with the tunnel even if its key has changed', async () => {
  const script = `${prepare}
start; show started
mv /etc/wireguard/fast.d/fast-2.conf /run; reload; show 'without its file'
mv /run/fast-2.conf /etc/wireguard/fast.d; reload; show 'with its file'
wg set fast-2 private-key /run/other; stop; show stopped`
  assert.equal(await runWithUnitFunctions(withDetours, 'n1', script), [
    'started: fast fast-2',
    'without its file: fast',
    'with its file: fast fast-2',
    'stopped:',
  ])
})

it('unmarked detours of an older release are removed by a reload, and when the service leaves the host', async () => {
  const removal = partOf(plain).onRemove.acts.flatMap((act) => ('run' in act ? act.run : []))
  const script = `${prepare}
start; create fast-2 $key $babel; reload; show reloaded
create fast-2 $key $babel; create fast-4 /run/other 10.7.0.0/24
rm -r /etc/wireguard/*; shift; "$@"; show removed`
  assert.equal(await runWithUnitFunctions(plain, 'n1', script, removal), ['reloaded: fast', 'removed: fast-4'])
})

it('a foreign interface with the name of a detour fails the check, and keeps its key; an unmarked detour passes', async () => {
  const check = partOf(withDetours).check.find(({ title }) => title.includes('name of a detour'))
  assert.ok(check)
  const script = `${prepare}
shift
create fast-2 /run/other 10.7.0.0/24; "$@" 2>&1
start; show started; [ "$(wg show fast-2 private-key)" = "$(cat /run/other)" ] && echo 'its key is untouched'
ip link del fast-2; eventually test ! -e /run/wireguard/fast-2.sock
create fast-2 $key $babel; "$@" && echo passes; reload; wg show fast-2 listen-port`
  assert.equal(await runWithUnitFunctions(withDetours, 'n1', script, check.run), [
    'quorate did not create fast-2: rename that interface, or remove "detours"',
    'started: fast fast-2',
    'its key is untouched',
    'passes',
    '51822',
  ])
})

it("a start that fails because the tunnel's name is taken leaves that interface alone", async () => {
  const script = `${prepare}
create fast /run/other 10.7.0.0/24; export SERVICE_RESULT=exit-code; start || stop; show 'not started'`
  assert.equal(await runWithUnitFunctions(plain, 'n1', script), ['not started: fast'])
})

test.run()
