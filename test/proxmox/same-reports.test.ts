/**
 * `deploy`, `drift` and `status` read many facts from files instead of asking Proxmox VE's programs. This expects the same
 * reports as from QUORATE_COMPARE=CHECKOUT, or else from the last commit.
 */
import { createPatch } from 'diff'
import * as assert from 'uvu/assert'
import { repositoryRoot } from '../conventions/source-tree.ts'
import { checkOutCommit } from '../release/versions.ts'
import { deployEverydayLab } from './harness/everyday-lab.ts'
import { createScratchFolder, type ProxmoxNodes } from './harness/nodes.ts'
import { sequentialSuite } from './harness/sequential-suite.ts'
import type { LabUser } from './harness/user.ts'

const test = sequentialSuite('the reports of another version')
let user: LabUser
let nodes: ProxmoxNodes
let otherCheckout: string

const times = /\d\d:\d\d:\d\d|\d+ (?:s|min) ago|"ageSeconds": ?\d+/g
/** The kernel reports only some of the attempts to reach a dead node. */
const deadNodeErrors = /connect EHOSTUNREACH [\d.:]+|no response within \d+ s/g

async function runReport(checkout: string, line: string): Promise<string> {
  user.useCheckout(checkout)
  const { exit, stdout } = await user.quorate(line, null)
  return `exit ${exit}\n${stdout.replaceAll(times, 'TIME').replaceAll(deadNodeErrors, 'NO ANSWER')}`
}

/** Both versions run at once, so that they see the same cluster. They may still catch it changing, so each report has three tries. */
async function assertSameReports(): Promise<void> {
  for (const line of ['status --json', 'deploy --json', 'drift --json', 'status', 'deploy', 'drift']) {
    const runBoth = () => Promise.all([runReport(repositoryRoot, line), runReport(otherCheckout, line)])
    let [ours, theirs] = await runBoth()
    for (let tries = 1; tries < 3 && ours !== theirs; tries += 1) {
      process.stderr.write(createPatch(line, theirs, ours))
      ;[ours, theirs] = await runBoth()
    }
    assert.fixture(ours, theirs, line)
  }
}

test('three nodes get three containers, and one of them is stopped', async () => {
  const chosen = process.env['QUORATE_COMPARE']
  otherCheckout = chosen ?? (await createScratchFolder('compared'))
  if (chosen === undefined) checkOutCommit('HEAD', otherCheckout)
  ;({ user, nodes } = await deployEverydayLab())
  await nodes.sh('pve2', 'pct stop 103')
})

test('the reports are the same with all nodes', assertSameReports)

test('the reports are the same during a failover', async () => {
  await nodes.twin.powerOff('pve3')
  await nodes.until('pve1', `grep '"pve3":"unknown"' /etc/pve/ha/manager_status`, 120)
  await assertSameReports()
})

test('the reports are the same with a node down', async () => {
  await nodes.until('pve1', "ha-manager status | grep 'ct:104 (pve[12], started)'", 400)
  await assertSameReports()
})

test('the reports are the same without quorum', async () => {
  // The node with the guest would reset itself without quorum.
  await nodes.sh('pve1', 'ha-manager crm-command disarm-ha freeze')
  await nodes.until('pve1', "ha-manager status | grep '^fencing disarmed'", 180)
  await nodes.twin.powerOff('pve2')
  await nodes.until('pve1', "ha-manager status | grep 'No quorum'", 120)
  await assertSameReports()
})

test.after(() => nodes.twin.close())
test.run()
