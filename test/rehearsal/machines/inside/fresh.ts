/**
 * A program for `runTwinProgram`. Deploys the lab of `quorate init` to three freshly installed Proxmox VE servers that
 * have no tinc and no cluster, and follows the commands that the deployment suggests. Prints the observations as JSON.
 */
import { setTimeout as sleep } from 'node:timers/promises'
import type { LabRendering } from '../../../../scripts/lib/bundle/rendering.ts'
import type { DeployOutcome } from '../../../../scripts/lib/engine/outcome.ts'
import { openTestTwin } from './test-twin.ts'
import { sampleArchiveScript, sampleDaemonEdits } from './sample-package.ts'

export interface FreshInstallResult {
  /** The commands that the first run suggested, each with its host. */
  readonly typed: readonly string[]
  /**
   * For a package whose daemon starts by default: the configuration that the daemon started with, and the name under
   * which the package's own file was left.
   */
  readonly sample: { readonly byHand: string; readonly deployed: string; readonly left: string }
  /**
   * The state of the package's second unit, which the lab does not mention, after a manual installation and after a
   * deployment.
   */
  readonly extra: readonly string[]
  /**
   * The exit codes of the deployments: refused because of missing packages, the first, a repeat, one that installs a
   * package, one that removes the third node, and a repeat.
   */
  readonly exits: readonly (number | null)[]
  readonly why: readonly (string | null)[]
  /**
   * For each node, the votes and whether /etc/pve is writable, after the first deployment (`formed`) and after all
   * nodes were rebooted together (`restarted`).
   */
  readonly formed: readonly string[]
  readonly restarted: readonly string[]
  /** The state of the two remaining nodes, and any corosync files that the third still has. */
  readonly left: readonly string[]
}

const { context, base, changed, sideOf } = await openTestTwin()
const { twin, nodes } = context
const sh = async (node: string, script: string) => {
  const { exit, stdout, stderr } = await twin.machine(node).exec(['/bin/sh', '-c', `cd /; ${script}`])
  process.stderr.write(`${node}: ${script}: ${exit} ${stdout}${stderr}\n`)
  return { exit, said: stdout.trim() }
}
const run = async (target: LabRendering): Promise<DeployOutcome | null> => {
  const options = { previous: base, adopt: false, without: [] }
  return await context.deploy(sideOf(target), options, context.reportEvent).outcome
}
const state = `corosync-quorumtool -s | sed -n 's/^Total votes: *//p'; echo x >/etc/pve/try-$(hostname) && echo writable; ls /etc/corosync/corosync.conf`
const readStates = async (all: readonly string[]) => {
  // After a reboot, corosync waits for its VPN and then for the other nodes.
  for (let tries = 0; tries < 60; tries += 1) {
    const { said } = await sh(all[0] ?? '', "corosync-quorumtool -s | sed -n 's/^Total votes: *//p'")
    if (said === String(all.length)) break
    await sleep(1000)
  }
  return await Promise.all(all.map(async (node) => (await sh(node, state)).said.replaceAll('\n', ' ')))
}

await twin.startNodes(nodes)
// Rehearsal hosts cannot reach a package repository, so the package is in the image and its program is moved aside.
for (const node of nodes) await sh(node, 'mv /usr/sbin/tincd /usr/sbin/aside-tincd')
const refused = await run(base)
const typed = [...(refused?.failure?.next ?? '').matchAll(/on (\w+): (apt-get install tinc)\b/g)].map(
  ([, node = '', command = '']) => `${node}: ${command}`,
)
for (const entry of typed) await sh(entry.split(':')[0] ?? '', 'mv /usr/sbin/aside-tincd /usr/sbin/tincd')

const first = await run(base)
const formed = await readStates(nodes)
const again = await run(base)

// One node gets the package by hand, which shows that its daemon starts by default. The other node gets it through a
// deployment.
const [one = '', another = ''] = nodes
for (const node of [one, another]) await sh(node, sampleArchiveScript())
await sh(another, 'apt-get update && apt-get install -y quorate-sample')
// systemd reports the daemon as started before it has written its line.
const written = 'for try in $(seq 60); do [ ! -s /var/log/sample ] || break; sleep 0.5; done; cat /var/log/sample'
const byHand = (await sh(another, written)).said
const sampled = await run(await changed(sampleDaemonEdits(one)))
const running = 'cat /var/log/sample; systemctl is-enabled sample; systemctl is-active sample'
const sample = {
  byHand,
  deployed: (await sh(one, running)).said.replaceAll('\n', ' '),
  left: (await sh(one, 'ls /etc/sample.conf.*')).said,
}
const extraState = 'systemctl is-enabled sample-extra; ls /var/log | grep sample-extra'
const extra = await Promise.all([another, one].map(async (node) => (await sh(node, extraState)).said))
await Promise.all(nodes.map((node) => twin.powerOff(node)))
await Promise.all(nodes.map((node) => twin.powerOn(node)))
// pmxcfs connects to corosync some seconds after corosync starts, and no deployment is running that would wait for
// that.
const waitForQuorum = `timeout 90 sh -c 'until grep -q "quorate.: 1" /etc/pve/.members; do sleep 0.5; done'`
await Promise.all(nodes.map((node) => sh(node, waitForQuorum)))
const restarted = await readStates(nodes)

const leavingNode = nodes.at(-1) ?? ''
const two = await changed([[`nodes/${leavingNode}.yaml`, '', null]])
const gone = await run(two)
await twin.powerOff(leavingNode)
await twin.powerOn(leavingNode)
const remaining = nodes.slice(0, -1)
const left = [...(await readStates(remaining)), (await sh(leavingNode, 'find /etc/corosync -type f')).said]
const last = await run(two)
const all = [refused, first, again, sampled, gone, last]
const result: FreshInstallResult = {
  typed,
  sample,
  extra,
  exits: all.map((outcome) => outcome?.exit ?? null),
  why: all.map((outcome) => outcome?.failure?.what ?? null),
  formed,
  restarted,
  left,
}
await twin.close()
process.stdout.write(JSON.stringify(result), () => process.exit(0))
