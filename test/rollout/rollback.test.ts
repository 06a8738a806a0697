/** Tests how a plan describes what a rollback restores and what it cannot undo. */
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { renderers } from '../../renderers/index.ts'
import { listRenderedFileChanges } from '../../scripts/lib/bundle/compare.ts'
import type { LabRendering } from '../../scripts/lib/bundle/rendering.ts'
import { formatRolloutNotes } from '../../scripts/lib/review/text/rollout-text.ts'
import { planRollout } from '../../scripts/lib/rollout/plan.ts'
import type { Rollout } from '../../scripts/lib/rollout/rollout.ts'
import { renderAllServicesLab, removableServiceFiles, type LabFileOverrides } from '../deployment/labs/every-service.ts'
import { renderGuestLab } from '../deployment/labs/guest-lab.ts'

function rolloutOf(before: LabRendering, after: LabRendering): Rollout {
  const result = planRollout(before, after, listRenderedFileChanges(before, after), renderers, { last: [] })
  if (result.kind === 'refused') throw new Error(JSON.stringify(result.refusals))
  return result.rollout
}

const notes = (rollout: Rollout) =>
  Array.from(formatRolloutNotes(rollout).matchAll(/(?:cannot|does not) undo (.*)\.$/gm), ([, what]) => what)
const lab = renderAllServicesLab()
const changed = (files: LabFileOverrides) => rolloutOf(lab, renderAllServicesLab([1, 2], files))

function item(layer: string, path: string, onChange: string): LabFileOverrides {
  const text = `extra: { title: Extra, hosts: [n1], layer: ${layer}, files: [${path}], onChange: [${onChange}] }\n`
  return {
    'services/custom.yaml': `${removableServiceFiles['custom']}${text}`,
    [`files/nodes${path}`]: 'net.ipv4.tcp_ecn = 1\n',
  }
}

test('every service but custom declares what its steps change', () => {
  assert.equal(
    renderers.flatMap(({ service, rollback }) => (rollback === undefined ? [service] : [])),
    ['custom'],
  )
})

for (const [what, files, isSaved] of [
  ['a monitoring daemon', item('monitoring', '/etc/agent.conf', '{ unit: agent.service, do: restart }'), false],
  ['a file without an action', item('router', '/etc/agent.conf', '{ run: [systemctl, daemon-reload] }'), false],
  ['a daemon of the router', item('router', '/etc/agent.conf', '{ unit: agent.service, do: restart }'), true],
  [
    'a sysctl file in any layer',
    item('monitoring', '/etc/sysctl.d/a.conf', '{ unit: agent.service, do: restart }'),
    true,
  ],
  ['a command in any layer', item('monitoring', '/etc/agent.conf', '{ run: [/usr/local/bin/apply] }'), true],
] as const) {
  test(`the kernel's state is ${isSaved ? '' : 'not '}saved for ${what}`, () => {
    const [write] = changed(files)
      .waves.flat()
      .flatMap(({ writes }) => writes)
    assert.equal(write?.rollback?.state, isSaved ? ['network', 'nftables', 'sysctl', 'wireguard'] : undefined)
  })
}

for (const [files, expected] of [
  [{ 'services/sysctl.yaml': 'values: { nodes: { vm.swappiness: 10 } }\n' }, []],
  [
    { 'services/sysctl.yaml': 'values: { nodes: { kernel.modules_disabled: 1 } }\n' },
    ['kernel.modules_disabled=1, until the next reboot'],
  ],
  [item('router', '/etc/sysctl.d/a.conf', '{ run: [sysctl, --system] }'), []],
  [item('router', '/etc/aliases', '{ run: [newaliases] }'), ['what "newaliases" did']],
  [
    item('router', '/etc/modules-load.d/a.conf', '{ unit: systemd-modules-load.service, do: restart }'),
    ['loaded kernel modules'],
  ],
  [
    { 'services/interfaces.yaml': 'hosts: [nodes]\noptions: { n2: { eno1: [post-up ethtool -K eno1 tso off] } }\n' },
    ['what the "up" commands in /etc/network/interfaces did'],
  ],
  [
    { 'services/prometheus.yaml': `${removableServiceFiles['prometheus']}retention: 2d\n` },
    ['the deletion of metrics that are older than 2d'],
  ],
  [{ 'services/prometheus.yaml': `${removableServiceFiles['prometheus']}retention: 1y\n` }, []],
] as const) {
  test(`the plan lists ${JSON.stringify(expected)} as irreversible for ${Object.values(files).join(' ').slice(-70).trim()}`, () => {
    assert.equal(notes(changed(files)), expected)
  })
}

test('the plan says that a rollback neither shrinks nor deletes the disks of a guest', () => {
  const wiki = (create: string) =>
    renderGuestLab({
      'guests/wiki.yaml': `type: lxc\nvmid: 110\nnode: pve1\nwork: wiki\naddresses: { public: 192.0.2.110 }\ncreate: { ${create} }\n`,
    })
  assert.equal(notes(rolloutOf(wiki('disk: 8GiB'), wiki('disk: 8GiB, cores: 4'))), [])
  assert.equal(notes(rolloutOf(wiki('disk: 8GiB'), wiki('disk: 9GiB, mounts: { /srv: { disk: 4GiB } }'))), [
    'the larger disk of guest 110',
    'the new disk at /srv of guest 110',
  ])
})

test.run()
