/** What a review says about the guests and services that go down, and about those that keep running. */
import * as assert from 'uvu/assert'
import { assertBecomes, findBothGuests, findVmid, splitNames, type Claim, type DeployedChange } from './claim.ts'
import type { HostFolders } from './hosts.ts'

function assertRestarted(expected: boolean, change: DeployedChange, name?: string): void {
  const [old, now] = findBothGuests(change, name)
  assert.ok(old.startId !== '' && now.startId !== '', 'it is not running')
  assert.is(old.startId !== now.startId, expected)
}

function assertMoved(change: DeployedChange, name: string, to: string): void {
  const [old, now] = findBothGuests(change, name)
  assert.equal([old.node === to, now.node, now.disks], [false, to, old.disks])
  assertRestarted(change.effect.severity === 'outage', change, name)
}

function listActiveUnits(hosts: HostFolders, host: string): readonly string[] {
  return hosts.list(host, 'run/sim/units').filter((unit) => hosts.isActive(host, unit) && !unit.includes('revert'))
}

/** A unit is named after its service, or after the part of that service. */
function listServiceUnits(hosts: HostFolders, host: string, service: string): readonly string[] {
  return listActiveUnits(hosts, host).filter((unit) => service.split('.').some((word) => unit.includes(word)))
}

/** Nothing has written to the guest, and everything in it still runs. */
function assertUntouched(change: DeployedChange): void {
  const { old, now, effect } = change
  const describe = (hosts: HostFolders) => [
    hosts.sh(effect.subject, 'find etc opt var/lib/quorate -type f -exec cksum {} + 2>/dev/null | sort'),
    hosts.read(effect.subject, 'run/sim/nft'),
    listActiveUnits(hosts, effect.subject),
  ]
  assert.equal(describe(now), describe(old))
}

function findHaState(hosts: HostFolders, vmid: string): string | undefined {
  const resource = hosts.listSections('ha/resources.cfg').find((text) => new RegExp(`^\\w+: ${vmid}\\b`).test(text))
  return resource && (/state (\w+)/.exec(resource)?.[1] ?? 'started')
}

const hasHaState = (change: DeployedChange, name: string, state: string) => (hosts: HostFolders) =>
  findHaState(hosts, findVmid(change, name)) === state

const watchesUps = (node: string) => (hosts: HostFolders) =>
  hosts.isActive(node, 'nut-monitor.service') && /^MONITOR \S+ 1 /m.test(hosts.read(node, 'etc/nut/upsmon.conf'))

/**
 * The most nodes that were out at one time, by their journals. A node counts as out from a restart of corosync or its VPN
 * until its step is confirmed.
 */
function countNodesOut({ old, now, labs }: DeployedChange): number {
  const members = now.nodes.filter((node) => Object.hasOwn(labs.after.hosts, node))
  const outages = members.flatMap((node) => {
    const journal = now.read(node, 'run/sim/journal').slice(old.read(node, 'run/sim/journal').length)
    const pattern = /^(\S+) Stopped (?:corosync|tinc@|wg-quick@)[^]*?^(\S+) Stopped quorate-revert/gm
    return [...journal.matchAll(pattern)].map(([, from, to]) => [Number(from), Number(to)] as const)
  })
  return Math.max(0, ...outages.map(([start]) => outages.filter(([from, to]) => from <= start && start <= to).length))
}

export const outageClaims: readonly Claim[] = [
  [
    /^Quorum is maintained\.$/,
    (change) => {
      assert.match(change.now.sh('pve1', 'corosync-quorumtool -s'), /Quorate: +Yes/)
      assert.ok(countNodesOut(change) < change.now.nodes.length / 2)
    },
  ],
  [
    /^corosync (\d+) → (\d+) votes$/,
    (change, before, during) => assert.ok(countNodesOut(change) <= Number(before) - Number(during)),
  ],

  [/^(\S+) reboots to apply its new settings\.$/, (change, name) => assertRestarted(true, change, name)],
  [
    /^(\S+) reboots to apply its new name, and keeps its SSH host keys\.$/,
    (change, name) => {
      assertRestarted(true, change, name)
      const [old, now] = [change.old, change.now].map((hosts) => hosts.sh('shop', 'cat etc/ssh/ssh_host_*_key.pub'))
      assert.is(now, old)
    },
  ],
  [
    /^(\S+) is shut down while (\S+) restarts, because it uses the storage "\S+" of \S+\.$/,
    (change, name, server) => {
      for (const guest of [name, server]) assertRestarted(true, change, guest)
    },
  ],
  [
    /^The storage "\S+" is offline while (\S+) restarts, so a backup to it would fail\.$/,
    (change, server) => assertRestarted(true, change, server),
  ],
  [
    /^(\S+) is not restarted, because (\S+) needs its storage and has "restart: false"\.$/,
    (change, server, name) => {
      for (const guest of [name, server]) assertRestarted(false, change, guest)
    },
  ],
  [
    /^The deployment prints the command\.$/,
    (change) => assert.match(change.printed, new RegExp(`(?:qm|pct) \\w+ ${findVmid(change, change.effect.subject)}`)),
  ],
  [/^(\S+) (?:migrates|is live-migrated) from \S+ to (\S+) before the first step\.$/, assertMoved],
  [/^It is down while its disks are copied\.$/, (change) => assertRestarted(true, change)],
  [/^The lab has no services\/corosync\.yaml, so (\S+) can move to (\S+) only if you have joined .*\.$/, assertMoved],

  [
    /^(\S+) is interrupted for up to \d+ s on (.*)\.$/,
    ({ old, now }, service, hosts) => {
      for (const host of splitNames(hosts)) {
        const units = listServiceUnits(old, host, service)
        const journal = now.read(host, 'run/sim/journal').slice(old.read(host, 'run/sim/journal').length)
        // corosync loses its links while its VPN restarts.
        const causes = service === 'corosync' ? [...units, 'tinc@'] : units
        assert.ok(causes.some((unit) => journal.includes(`Started ${unit}`) || journal.includes(`Reloaded ${unit}`)))
        assert.equal(listServiceUnits(now, host, service), units)
      }
    },
  ],
  [
    /^(\S+) stops on (.*), and is not started again\.$/,
    (change, service, hosts) => {
      for (const host of splitNames(hosts))
        assertBecomes(false, change, (each) => listServiceUnits(each, host, service).length > 0)
    },
  ],
  [
    /^(\S+) is stopped and disabled on (\S+), (?:because|if the host has recorded) .*\.$/,
    (change, unit, host) => {
      assertBecomes(false, change, (hosts) => hosts.isActive(host, unit))
      assertBecomes(false, change, (hosts) =>
        hosts.list(host, 'etc/systemd/system/multi-user.target.wants').includes(unit),
      )
    },
  ],
  [
    /^(\S+) leaves the lab, and its services stop\.$/,
    (change, node) => {
      for (const unit of ['notes.service', 'corosync.service'])
        assertBecomes(false, change, (hosts) => hosts.isActive(node, unit))
    },
  ],
  [
    /^The deployment then deletes the secrets on it: the cluster's passwords and keys, .* saved versions of its files\.$/,
    (change) => {
      const node = change.effect.subject
      const find = 'find etc/ var/lib -name authkey -o -path "*/generations/*" -type f'
      assertBecomes(false, change, (hosts) => hosts.sh(node, find) !== '')
    },
  ],

  [/^(\S+) is no longer managed\.$/, assertUntouched],
  [
    /^It keeps running, with its disks and files\.$/,
    (change) => {
      const [old, now] = findBothGuests(change)
      assert.equal([now.startId, now.disks], [old.startId, old.disks])
    },
  ],
  [
    /^The settings of \S+ are no longer managed, and stay as they are\.$/,
    (change) => {
      const [old, now] = findBothGuests(change)
      assert.equal(now, old)
    },
  ],
  [/^quorate no longer logs in to \S+, updates it or checks it for drift\.$/, assertUntouched],
  [/^(?:Its files|\S+ keeps its files) for .*, and those services keep running .*\.$/, assertUntouched],
  [/^The guest is not reinstalled\.$/, (change) => assertRestarted(false, change)],

  [
    /^HA restarts (\S+) if its node fails\.$/,
    (change, name) => assertBecomes(true, change, hasHaState(change, name, 'started')),
  ],
  [
    /^HA no longer restarts (\S+) if its node fails\.$/,
    (change, name) => assertBecomes(false, change, hasHaState(change, name, 'started')),
  ],
  [
    /^HA shuts (\S+) down, because its state is "(\w+)"\.$/,
    (change, name, state) => assertBecomes(true, change, hasHaState(change, name, state)),
  ],
  [
    /^(\S+) and its guests are shut down before the battery of the UPS is empty\.$/,
    (change, node) => assertBecomes(true, change, watchesUps(node)),
  ],
  [
    /^(\S+) and its guests are no longer shut down before the battery of the UPS is empty\.$/,
    (change, node) => assertBecomes(false, change, watchesUps(node)),
  ],
]
