/**
 * Runs enclosed, as a program: three servers as Proxmox VE's installer leaves them, without tinc and in no cluster, and the lab of `quorate init`; what a
 * deployment prints is typed. Prints a JSON document with what was seen.
 */
import { setTimeout as sleep } from 'node:timers/promises'
import type { Rendering } from '../../../../scripts/lib/bundle/rendering.ts'
import type { Outcome } from '../../../../scripts/lib/deployment/outcome.ts'
import { ownStage } from './own-stage.ts'
import { sampleArchive, withSample } from './sample-package.ts'

export interface Found {
  /** Commands that the first run printed, by host. */
  readonly typed: readonly string[]
  /** Of a package with a daemon that starts by default: what it was started with, and what the package's own file is called then. */
  readonly sample: { readonly byHand: string; readonly deployed: string; readonly left: string }
  /** Its second unit, which the lab does not name: after an installation by hand, and after a deployment. */
  readonly extra: readonly string[]
  /** How the deployments ended: refused for what is missing; the first; one more; one with a package to install; the third node leaves; one more. */
  readonly exits: readonly (number | null)[]
  readonly why: readonly (string | null)[]
  /** By node, the votes and whether /etc/pve takes a file: after the first deployment, and after all were restarted together. */
  readonly formed: readonly string[]
  readonly restarted: readonly string[]
  /** The two that stay, and whether the third has any corosync.conf. */
  readonly left: readonly string[]
}

const { context, base, changed, sideOf } = await ownStage()
const { twin, nodes } = context
const sh = async (node: string, script: string) => {
  const { exit, stdout, stderr } = await twin.machine(node).exec(['/bin/sh', '-c', `cd /; ${script}`])
  process.stderr.write(`${node}: ${script}: ${exit} ${stdout}${stderr}\n`)
  return { exit, said: stdout.trim() }
}
const run = async (target: Rendering): Promise<Outcome | null> => {
  const how = { former: base, adopt: false, without: [] }
  return await context.deploy(sideOf(target), how, context.event).outcome
}
const state = `corosync-quorumtool -s | sed -n 's/^Total votes: *//p'; echo x >/etc/pve/try-$(hostname) && echo writable; ls /etc/corosync/corosync.conf`
const states = async (all: readonly string[]) => {
  // After a restart corosync waits for its VPN, and then for the others.
  for (let tries = 0; tries < 60; tries += 1) {
    const { said } = await sh(all[0] ?? '', "corosync-quorumtool -s | sed -n 's/^Total votes: *//p'")
    if (said === String(all.length)) break
    await sleep(1000)
  }
  return await Promise.all(all.map(async (node) => (await sh(node, state)).said.replaceAll('\n', ' ')))
}

await twin.startNodes(nodes)
// The package is in the image, and its program is put aside: no machine of a twin reaches a repository of packages.
for (const node of nodes) await sh(node, 'mv /usr/sbin/tincd /usr/sbin/aside-tincd')
const refused = await run(base)
const typed = [...(refused?.failure?.next ?? '').matchAll(/on (\w+): (apt-get install tinc)\b/g)].map(
  ([, node = '', command = '']) => `${node}: ${command}`,
)
for (const each of typed) await sh(each.split(':')[0] ?? '', 'mv /usr/sbin/aside-tincd /usr/sbin/tincd')

const first = await run(base)
const formed = await states(nodes)
const again = await run(base)

// On one node it is installed by hand, which shows that it starts by itself; on the other one a deployment does it.
const [one = '', another = ''] = nodes
for (const node of [one, another]) await sh(node, sampleArchive())
await sh(another, 'apt-get update && apt-get install -y quorate-sample')
// systemd calls it started before it has written its line.
const written = 'for try in $(seq 60); do [ ! -s /var/log/sample ] || break; sleep 0.5; done; cat /var/log/sample'
const byHand = (await sh(another, written)).said
const sampled = await run(await changed(withSample(one)))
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
// pmxcfs finds corosync seconds after that runs. No deployment is there to wait for it.
const untilFound = `timeout 90 sh -c 'until grep -q "quorate.: 1" /etc/pve/.members; do sleep 0.5; done'`
await Promise.all(nodes.map((node) => sh(node, untilFound)))
const restarted = await states(nodes)

const leaver = nodes.at(-1) ?? ''
const two = await changed([[`nodes/${leaver}.yaml`, '', null]])
const gone = await run(two)
await twin.powerOff(leaver)
await twin.powerOn(leaver)
const stay = nodes.slice(0, -1)
const left = [...(await states(stay)), (await sh(leaver, 'find /etc/corosync -type f')).said]
const last = await run(two)
const all = [refused, first, again, sampled, gone, last]
const found: Found = {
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
process.stdout.write(JSON.stringify(found), () => process.exit(0))
