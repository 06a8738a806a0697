/** Runs the checks of access files with the real sshd, visudo and nft, on a private /etc and without a network. */
import { spawnSync } from 'node:child_process'
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import type { FileChange } from '../../scripts/lib/bundle/compare.ts'
import type { CommandResult } from '../../scripts/lib/hosts/probe-failure.ts'
import { listAccessFileChecks } from '../../scripts/lib/engine/step/access/access-checks.ts'
import { judgeCheck } from '../../scripts/lib/engine/step/files/validate.ts'

/** Null removes the file. */
type Files = Readonly<Record<string, string | null>>

const setUp = `set -e; mount -t tmpfs -o mode=755 tmpfs /run; mkdir /run/etc; cp /etc/passwd /etc/group /etc/protocols /run/etc
mount --bind /run/etc /etc; mkdir -p /etc/ssh/sshd_config.d /etc/sudoers.d /etc/nftables.d
ssh-keygen -q -t ed25519 -N '' -f /etc/ssh/ssh_host_ed25519_key
echo 'Include /etc/ssh/sshd_config.d/*.conf' >/etc/ssh/sshd_config
printf 'Defaults !fqdn\n@includedir /etc/sudoers.d\n' >/etc/sudoers; chmod 440 /etc/sudoers
while [ "$1" != -- ]; do printf '%s\n' "$2" >"$1"; shift 2; done; shift; exec "$@"`

function runWithFiles(files: Files, command: readonly string[]): CommandResult {
  const pairs = Object.entries(files).flatMap(([path, text]) => (text === null ? [] : [path, text]))
  const { status, stdout, stderr } = spawnSync(
    'unshare',
    ['-mn', 'sh', '-c', setUp, 'sh', ...pairs, '--', ...command],
    {
      encoding: 'utf8',
      env: { PATH: '/usr/sbin:/usr/bin:/sbin:/bin' },
    },
  )
  return { exit: status ?? 1, stdout, stderr }
}

const toChanges = (paths: readonly string[]) => paths.map((path) => ({ path }) as FileChange)

function judge(live: Files, step: Files, later: readonly string[] = [], prefix: readonly string[] = []): string {
  const changes = toChanges(Object.keys(step))
  const [check] = listAccessFileChecks({
    changes,
    actions: [],
    declared: [],
    user: 'root',
    laterChanges: () => toChanges(later),
  })
  assert.ok(check)
  const run = [...prefix, ...check.run]
  const { faults, warnings } = judgeCheck(check, runWithFiles({ ...live, ...step }, run), runWithFiles(live, run))
  return faults.length > 0 ? `fails: ${faults.join()}` : warnings.length > 0 ? `warns: ${warnings.join()}` : 'passes'
}

const [a, b] = ['/etc/ssh/sshd_config.d/a.conf', '/etc/ssh/sshd_config.d/b.conf']
const [sudoA, sudoB] = ['/etc/sudoers.d/a', '/etc/sudoers.d/b']
const fragment = '/etc/nftables.d/web.nft'
const ruleset = { '/etc/nftables.conf': `define web = 80\ntable inet t {\nchain c {\ninclude "${fragment}"\n}\n}` }

// prettier-ignore
const cases: Readonly<Record<string, readonly (readonly [string, live: Files, step: Files, RegExp, later?: string[]])[]>> = {
  sshd: [
    ['a deprecated option passes', {}, { [a]: 'RSAAuthentication yes' }, /^passes/],
    ['a file may depend on another', { [a]: 'AuthorizedKeysCommandUser nobody' }, { [b]: 'AuthorizedKeysCommand /bin/true' }, /^passes/],
    ['an error without a line fails', {}, { [b]: 'AuthorizedKeysCommand /bin/true' }, /^fails.*without/],
    ['another invalid file warns', { [a]: 'Foo 1' }, { [b]: 'MaxAuthTries 4' }, /^warns.*Foo.*not loaded/],
    ['another invalid file does not hide an error', { [a]: 'Foo 1' }, { [b]: 'Bar 1' }, /^fails.*Bar/],
    ['one of two invalid files can be removed', { [a]: 'Foo 1', [b]: 'Bar 1' }, { [a]: null }, /^warns.*Bar/],
    ['a file that is still invalid fails', { [a]: 'Foo 1' }, { [a]: 'Foo 1\nPort 22' }, /^fails.*Foo/],
    ['a lockout in another file fails', { [a]: 'AllowGroups wheel' }, { [b]: 'Port 22' }, /^fails.*lock out root/],
    ['patterns that allow the user pass', {}, { [a]: 'AllowGroups x ro*\nAllowUsers x r??t@10.*\nDenyUsers root@192.*' }, /^passes/],
  ],
  visudo: [
    ['the default mode only warns', {}, { [sudoA]: 'anna ALL=ALL' }, /^warns.*0440/],
    ['another invalid file warns', { [sudoA]: 'x y z' }, { [sudoB]: 'anna ALL=ALL' }, /^warns.*existed before/],
    ['another invalid file does not hide an error', { [sudoA]: 'x y z' }, { [sudoB]: 'x y z' }, /^fails.*b:1/],
    ['a conflict with another file fails', { [sudoB]: 'User_Alias X=a' }, { [sudoA]: 'User_Alias X=b' }, /^fails/],
  ],
  nft: [
    ['a fragment is checked where it is included', ruleset, { [fragment]: 'tcp dport $web accept' }, /^passes/],
    ['an invalid fragment fails', ruleset, { [fragment]: 'tcp dport $wbe accept' }, /^fails.*wbe/],
    ['an invalid table fails even if nothing includes it', {}, { [fragment]: 'table inet t { chian c {} }' }, /^fails/],
    ['a missing interface warns', ruleset, { [fragment]: 'iif wg9 accept' }, /^warns/],
    ['an included file cannot be removed', { ...ruleset, [fragment]: 'accept' }, { [fragment]: null }, /^fails.*not found/],
    ['a later step may add an included file', {}, ruleset, /^warns.*not found/, [fragment]],
  ],
}

for (const [program, rows] of Object.entries(cases)) {
  const canRun = runWithFiles({}, ['sh', '-c', `command -v ${program}`]).exit === 0
  const define = (name: string, run: () => void) =>
    canRun ? test(`${program}: ${name}`, run) : test.skip(`${program}: ${name} (needs root and ${program})`, run)
  for (const [name, live, step, expected, later] of rows)
    define(name, () => assert.match(judge(live, step, later), expected))
  define('the check is skipped if the program is missing', () => {
    for (const [, live, step] of rows.slice(0, 3)) assert.is(judge(live, step, [], ['env', 'PATH=/usr/bin']), 'passes')
  })
}

test.run()
