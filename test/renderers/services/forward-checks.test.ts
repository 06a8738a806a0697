/** The checks that refuse a port forward on a node. They run in the real sh, with test doubles for the programs. */
import { spawnSync } from 'node:child_process'
import { symlinkSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { describeProbeFailure } from '../../../scripts/lib/hosts/probe-failure.ts'
import { applyMergePatch } from '../../settings/lab-files.ts'
import { renderLabValues } from '../../settings/state.ts'
import { everydayLab } from '../../review/everyday-lab.ts'
import { withTempFolder } from '../../tools/folders.ts'

/** wiki runs on pve1, on the bridge that also has the nodes' public addresses. */
const { hosts } = renderLabValues(
  applyMergePatch(everydayLab, {
    'services/firewall.yaml': { forwards: { web: { hosts: ['nodes'], tcp: [8080], guest: 'wiki' } } },
  }),
)

/** Returns the reasons for a refusal. `programs` has the script of each program that is installed besides nft. */
function runChecks(node: string, programs: Readonly<Record<string, string>>): Promise<string> {
  return withTempFolder((folder) => {
    for (const name of ['sh', 'grep']) symlinkSync(`/bin/${name}`, join(folder, name))
    for (const [name, script] of Object.entries({ nft: '', ...programs }))
      writeFileSync(join(folder, name), `#!/bin/sh\n${script}\n`, { mode: 0o755 })
    const { check } = hosts[node]!.parts.find(({ id }) => id === 'firewall.forwards')!
    const failures = check.flatMap((probe) => {
      const [program = '', ...args] = probe.run
      const { status, stdout, stderr } = spawnSync(program, args, { env: { PATH: folder }, encoding: 'utf8' })
      return describeProbeFailure(probe, { exit: status ?? -1, stdout, stderr }) ?? []
    })
    return failures.join('\n')
  })
}

/** Without `dockerRule`, the chain DOCKER-USER does not exist. */
const iptables = (policy: string, dockerRule?: string) => ({
  iptables: `case "$*" in
    '-S FORWARD') echo '-P FORWARD ${policy}' ;;
    '-S DOCKER-USER') ${dockerRule === undefined ? 'exit 1' : `echo '-N DOCKER-USER'; echo '-A DOCKER-USER ${dockerRule}'`} ;;
    *) exit 2 ;;
  esac`,
})

test('a forward is refused if Docker drops forwarded packets, until the suggested rule is added', async () => {
  const refusal = await runChecks('pve1', iptables('DROP', '-j RETURN'))
  assert.match(refusal, 'Docker does not block forwarding')
  const [, suggested] = /run: iptables -I DOCKER-USER (.*?)\)/.exec(refusal) ?? []
  assert.is(await runChecks('pve1', iptables('DROP', suggested ?? '')), '')
})

test("Docker's check passes if the policy accepts packets, or if Docker or iptables is not installed", async () => {
  for (const programs of [iptables('ACCEPT', '-j RETURN'), iptables('DROP'), {}])
    assert.is(await runChecks('pve1', programs), '')
})

test('with bridge netfilter, a forward on the same bridge is refused unless the guest runs on that node', async () => {
  const variable = 'net.bridge.bridge-nf-call-iptables'
  const sysctl = (script: string) => ({ sysctl: `[ "$*" = '-n ${variable}' ] && ${script}` })
  assert.match(await runChecks('pve2', sysctl('echo 1')), `${variable} is 0, as a forward to another node`)
  assert.is(await runChecks('pve1', sysctl('echo 1')), '')
  assert.is(await runChecks('pve2', sysctl('echo 0')), '')
  assert.is(await runChecks('pve2', sysctl('exit 1')), '', 'the module br_netfilter is not loaded')
})

test.run()
