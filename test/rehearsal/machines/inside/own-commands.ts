/** A program for `runTwinProgram`. Deploys a script that restarts or stops the real corosync, and declares nothing. */
import * as assert from 'uvu/assert'
import type { LabEdit } from '../../edited-lab.ts'
import { startOperatedTwin } from './operator.ts'

const { sh, nodes, context, base, changed, sideOf, pass } = await startOperatedTwin()

function script(verb: string): readonly LabEdit[] {
  const path = '/usr/local/bin/tune'
  const item = { hosts: ['nodes'], layer: 'monitoring', files: [{ path, mode: '0755' }], onChange: [{ run: [path] }] }
  return [
    ['services/custom.yaml', 'masquerade:', `tuning: ${JSON.stringify(item)}\nmasquerade:`],
    [`files/nodes${path}`, null, `#!/bin/sh\nservice corosync ${verb}\n`],
  ]
}

/** Returns the hosts in the order of their activation. */
async function deploy(edits: readonly LabEdit[], exit = 0): Promise<readonly string[]> {
  const activated: string[] = []
  const side = sideOf(await changed(edits))
  const outcome = await context.deploy(side, { previous: base, adopt: false, without: [] }, (event) => {
    if (event.kind === 'phase' && event.phase === 'activated') activated.push(...event.hosts)
    if (event.kind !== 'planned') context.reportEvent(event)
  }).outcome
  assert.is(outcome?.exit, exit, JSON.stringify(outcome?.failure))
  return activated
}

const onEachNode = (command: string) => Promise.all(nodes.map((node) => sh(node, command)))
const readInvocations = () => onEachNode('systemctl show --value --property InvocationID corosync')

/** A corosync that has had the quorum logs this line when it loses it, but not when it is stopped. */
async function assertQuorumHasHeld(invocations: readonly string[]): Promise<void> {
  for (const [index, node] of nodes.entries()) {
    const log = await sh(node, `journalctl --output cat _SYSTEMD_INVOCATION_ID=${invocations[index]}`)
    const [, ...afterQuorum] = log.split('within the primary component')
    assert.ok(afterQuorum.length > 0, log)
    assert.not.match(afterQuorum.join(), 'non-primary component', node)
    assert.match(await sh(node, 'corosync-quorumtool -s'), /^Total votes: +3\s*$/m)
  }
}

assert.equal((await deploy(script('restart'))).toSorted(), nodes)
const restarted = await readInvocations()
await assertQuorumHasHeld(restarted)

assert.is((await deploy(script('stop'), 3)).length, 1, 'the bad script reaches one node')
const untouched = (await readInvocations()).filter((id) => restarted.includes(id))
assert.is(untouched.length, 2)
await assertQuorumHasHeld(restarted)

assert.equal(await deploy(script('restart')), [], 'the revert has nothing to do')

const [down = ''] = nodes
await sh(down, 'systemctl stop corosync')
assert.equal(await deploy(script('status'), 4), [], 'no script runs while a vote is missing')
await sh(down, 'systemctl start corosync')
await sh(down, 'until corosync-quorumtool -s | grep -q "^Total votes: *3"; do sleep 1; done')
assert.equal((await deploy(script('status'))).toSorted(), nodes)

await deploy([])
await onEachNode('test ! -e /usr/local/bin/tune')
await pass()
