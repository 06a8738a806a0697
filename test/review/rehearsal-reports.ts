/** Two sample rehearsal reports, one without violations and one with. */
import type { RehearsalReport } from '../../scripts/lib/rehearsal/report.ts'

export const passedRehearsal: RehearsalReport = {
  format: 1,
  lab: 'example',
  base: '0'.repeat(40),
  commit: '1'.repeat(40),
  machines: { nodes: 3, guests: 1 },
  well: true,
  violations: [],
  standIns: ['the cluster file system (/etc/pve) and pvecm of pve1, pve2, pve3'],
  notRehearsed: [
    'latency and packet loss on the links of pve3: the lab does not specify them (add "line:" next to "port:")',
    "latency and packet loss on the links (pve1 12 ms and 0.5 % lost; pve2 9.5 ms and 0 % lost; in each direction): this machine's kernel cannot simulate them (Error: Specified qdisc kind is unknown.)",
  ],
  seconds: { boot: 9.2, base: 100, rollout: 90.5, total: 261 },
  deployment: { exit: 0, digest: 'a'.repeat(64), failure: null },
  hosts: { pve1: 'new', pve2: 'new', pve3: 'new', dns1: 'new' },
  steps: [
    {
      id: 1,
      part: 'dnsmasq',
      hosts: ['dns1'],
      from: 0.4,
      to: 6,
      predicted: { interrupts: [], maxSeconds: 0 },
      measured: [],
    },
    {
      id: 2,
      part: 'tinc.cluster',
      hosts: ['pve2'],
      from: 6.1,
      to: 31,
      predicted: { interrupts: ['corosync@pve2', 'tinc.cluster@pve2'], maxSeconds: 5 },
      measured: [{ id: 'net:cluster@pve2', seconds: 0.4 }],
    },
  ],
  groups: [{ id: 'corosync', kind: 'quorum', all: 3, needs: 2, fewest: 3 }],
  offers: [
    { title: 'router 10.0.1.1', asked: 1064, lost: 0, longestSeconds: 0 },
    { title: 'DNS of dns1 <@x>', asked: 1045, lost: 4, longestSeconds: 0.9 },
  ],
  faults: [
    {
      name: 'node-killed',
      host: 'pve1',
      when: 'after the rollout',
      rollout: null,
      away: [{ id: 'router 10.0.1.1', seconds: 3.1, open: false }],
      fewest: [{ group: 'corosync', fewest: 2 }],
      wholeAfterSeconds: 10,
    },
  ],
}
export const failedRehearsal: RehearsalReport = {
  ...passedRehearsal,
  well: false,
  violations: [
    'pve2 is left half-way: /etc/a | `b` <b>@someone</b>',
    'the lab did not fully recover after pve1 was killed and powered on again',
  ],
  steps: [],
  offers: [],
  faults: [
    {
      name: 'node-frozen',
      host: null,
      when: 'at step 2, armed',
      rollout: 'failed with exit code 4: pve2 does not answer',
      away: [{ id: 'net:cluster@pve2', seconds: 40, open: true }],
      fewest: [],
      wholeAfterSeconds: null,
    },
  ],
}
