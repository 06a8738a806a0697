/**
 * A program for `runTwinProgram`. QUORATE_OLD_LAUNCHER may name the launcher of a release that did not record which
 * files it created. Without it, the test writes that release's state itself. QUORATE_ACCESS_ONLY selects checks by name.
 */
import * as assert from 'uvu/assert'
import { failingItem } from '../../../deployment/labs/custom-items.ts'
import { startCustomItemTwin } from './custom-operator.ts'
import { local } from './operator.ts'

const { deployItems, sh, quorate, twin, context, folder, pass } = await startCustomItemTwin()
const dropIn = '/etc/ssh/sshd_config.d/40-lab.conf'
const sudoers = '/etc/sudoers.d/zz-lab'
const item = (path: string, text: string, more = {}) => ({ files: { [path]: text }, ...more })
const sshd = (text: string, more = {}) => ({ sshd: item(dropIn, text, more) })
const n1 = (script: string) => sh('n1', script)
const status = async () => (await quorate('status')).out
/** Valid, and rejects every key. */
const lockout = 'AuthorizedKeysFile /nowhere\n'

/** Logs in, and returns the VersionAddendum that the running sshd has loaded. */
async function loadedAddendum(): Promise<string> {
  const options = `-F none -i ${folder}/identity -o UserKnownHostsFile=${folder}/repository/lab/known_hosts -o BatchMode=yes`
  return (
    /remote software version \S+ \S+ (\w+)/.exec(await local(`ssh -v ${options} alice@198.51.100.21 true 2>&1`))?.[1] ??
    ''
  )
}

async function reboot(): Promise<void> {
  await twin.powerOff('n1')
  await twin.powerOn('n1')
}

async function checkSshd(): Promise<void> {
  assert.match(await deployItems(sshd('MaxAuthTrys 4\n'), 3), 'Bad configuration option: MaxAuthTrys')
  assert.match(await deployItems(sshd('AllowGroups wheel\n'), 3), 'AllowGroups would lock out alice')
  const main = { main: item('/etc/ssh/sshd_config', 'UsePAM perhaps\n') }
  assert.match(await deployItems(main, 3, '--adopt'), 'sshd_config line 1')
  await deployItems(sshd('VersionAddendum one\n'))
  assert.is(await loadedAddendum(), 'one')
  assert.not.match(await deployItems(sshd('VersionAddendum one\n')), 'reload')
  await deployItems(sshd(lockout), 3)
  assert.is(await loadedAddendum(), 'one')
  assert.match(await deployItems({ last: failingItem }, 3), 'all hosts are in their previous state')
  assert.is(await loadedAddendum(), 'one')
  await reboot()
  await deployItems({})
  assert.is(await loadedAddendum(), '')
  await n1(`test ! -e ${dropIn}; grep -r 'VersionAddendum one' /var/lib/quorate/adopted`)
}

async function checkPeers(): Promise<void> {
  const key = await sh('n2', 'ssh-keygen -q -t ed25519 -N "" -f /root/.ssh/id_ed25519; cat /root/.ssh/id_ed25519.pub')
  await n1(`echo '${key}' >>/root/.ssh/authorized_keys`)
  const login = 'ssh -o BatchMode=yes -o StrictHostKeyChecking=accept-new 198.51.100.21 true'
  await sh('n2', login)
  assert.match(await deployItems(sshd('PermitRootLogin no\n'), 3), 'root can no longer log in to n1 from n2')
  await sh('n2', `${login}; rm /root/.ssh/known_hosts`)
  await deployItems(sshd('PermitRootLogin no\n'))
  await deployItems({})
}

async function checkOtherBrokenFile(): Promise<void> {
  await n1('echo Nonsense yes >/etc/ssh/sshd_config.d/10-other.conf')
  assert.match(await deployItems(sshd('MaxAuthTrys 4\n'), 3), 'MaxAuthTrys')
  const restart = { onChange: [{ unit: 'ssh.service', do: 'restart' }] }
  assert.match(
    await deployItems(sshd('VersionAddendum two\n', restart)),
    /existed before this step.*10-other.*not loaded/,
  )
  assert.is(await loadedAddendum(), '')
  await n1('rm /etc/ssh/sshd_config.d/10-other.conf')
  await deployItems({})
}

async function checkSudoers(): Promise<void> {
  assert.match(await deployItems({ sudo: item(sudoers, 'nobody ALL=(ALL ALL\n') }, 3), /zz-lab:1:\d+: syntax error/)
  await deployItems({ sudo: item(sudoers, 'nobody ALL=(ALL) /bin/true\n') })
  await n1('sudo -l -U nobody /bin/true')
  await deployItems({ sudo: item(sudoers, 'alice ALL=(ALL) !ALL\n') }, 3)
  await deployItems({})
  await n1('! sudo -l -U nobody /bin/true')
}

async function checkNftables(): Promise<void> {
  const main =
    'flush ruleset\ndefine web = 8080\ntable inet lab {\n  chain rules {\n    include "/etc/nftables.d/*.nft"\n  }\n}\n'
  const filter = (rule: string, more = {}) => ({
    filter: { files: { '/etc/nftables.conf': main, '/etc/nftables.d/web.nft': rule }, layer: 'monitoring', ...more },
  })
  assert.match(await deployItems(filter('tcp dprt $web accept\n'), 3, '--adopt'), /web.nft:1:\S+ Error: syntax error/)
  await deployItems(filter('tcp dport $web accept\n'), 0, '--adopt')
  assert.is(await n1('nft list tables'), '')
  await local(`echo 'hosts: [n1]' >${folder}/repository/lab/services/firewall.yaml`)
  await deployItems(filter('tcp dport $web accept\n'))
  const onChange = ['enable', 'start', 'reload'].map((verb) => ({ unit: 'nftables.service', do: verb }))
  await deployItems(filter('udp dport $web accept\n', { onChange }))
  assert.match(await n1('nft list ruleset'), 'udp dport 8080')
  assert.match(await n1('nft list tables'), 'quorate_filter')
  assert.match(await deployItems({}), '/etc/nftables.conf is no longer in the lab, but is still in effect on n1')
  await runPrintedCommands()
}

async function runPrintedCommands(): Promise<void> {
  const commands = (await status()).match(/(?<=(?:To remove it, run|this restores it): ).*/g) ?? []
  assert.ok(commands.length > 0)
  for (const command of commands) await n1(command)
  assert.not.match(await status(), 'still in effect')
}

async function checkLeftovers(): Promise<void> {
  const original = await n1('cat /etc/ssh/sshd_config')
  const files = {
    '/etc/ssh/sshd_config': `${original}\nVersionAddendum main\n`,
    '/etc/modprobe.d/lab.conf': 'blacklist pcspkr\n',
  }
  await deployItems({ system: { files } }, 0, '--adopt')
  await deployItems({})
  await reboot()
  assert.is(await loadedAddendum(), 'main')
  await runPrintedCommands()
  assert.is(await n1('test ! -e /etc/modprobe.d/lab.conf; cat /etc/ssh/sshd_config'), original)
  assert.is(await loadedAddendum(), '')
}

async function checkOldRelease(): Promise<void> {
  const misspelt = 'AuthorisedKeysFile /nowhere\nPasswordAuthentication no\n'
  const launcher = process.env['QUORATE_OLD_LAUNCHER']
  if (launcher === undefined) await n1(`printf '${misspelt}' >${dropIn}; chmod 644 ${dropIn}`)
  await deployItems(sshd(misspelt), 0, '', launcher)
  // The rollback restores a file that sshd cannot load.
  await deployItems(sshd(lockout), 3)
  assert.is(await loadedAddendum(), '')
  assert.is(await n1(`cat ${dropIn}*`), misspelt.trim())
  assert.match(await status(), 'sshd runs without some of its settings')
  const withoutKey =
    'ssh -o BatchMode=yes -o StrictHostKeyChecking=no -o UserKnownHostsFile=/dev/null nobody@198.51.100.21'
  assert.match(await sh('n3', `! ${withoutKey} 2>&1`), 'Permission denied (publickey).')
  assert.match(await deployItems({}), `still in effect on n1. To remove it, run: rm ${dropIn}`)
  await runPrintedCommands()
}

async function checkSocketActivation(): Promise<void> {
  await n1('systemctl disable ssh.service; systemctl enable ssh.socket; sync')
  await reboot()
  await n1('systemctl is-active ssh.socket')
  await deployItems(sshd('VersionAddendum socket\n'))
  await deployItems(sshd(lockout), 3)
  assert.is(await loadedAddendum(), 'socket')
  await deployItems({})
  assert.is(await loadedAddendum(), '')
}

for (const check of [
  checkSshd,
  checkPeers,
  checkOtherBrokenFile,
  checkSudoers,
  checkNftables,
  checkLeftovers,
  checkOldRelease,
  checkSocketActivation,
]) {
  if (!new RegExp(process.env['QUORATE_ACCESS_ONLY'] ?? '').test(check.name)) continue
  context.reportStage(check.name)
  await check()
}
assert.is((await quorate('drift')).exit, 0)
await pass()
