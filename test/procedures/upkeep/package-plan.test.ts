/** Parsing apt's simulation output, and the order in which hosts are updated. */
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { findUnsafeAptInstallReason, parseAptSimulation } from '../../../scripts/lib/hosts/packages/apt-simulation.ts'
import { buildPackageInstallQueues } from '../../../scripts/lib/hosts/packages/install-queues.ts'
import { addFirstStartUnitActions } from '../../../scripts/lib/engine/step/host-actions.ts'
import { addNeededAptPackagesToPlan } from '../../../scripts/lib/rollout/needed-packages.ts'
import { renderSmallLab } from '../../deployment/labs/small-lab.ts'

/** No running service is affected, and free disk space was not queried. */
const quiet = { running: [], room: null }

/** Printed by "apt-get -s install" (apt 2.6.1), with its versions shortened. */
const words = `Reading package lists...
The following NEW packages will be installed:
  ntpsec python3-ntp
Remv chrony [4.3-2+deb12u3]
Inst libssl3 [3.0.19-1] (3.0.22-1 Debian-Security:12/oldstable-security [amd64])
Inst python3-ntp (1.2.2 Debian:12.15/oldstable, Debian-Security:12/oldstable-security [amd64])
Inst ntpsec (1.2.2 Debian:12.15/oldstable [amd64])
Conf ntpsec (1.2.2 Debian:12.15/oldstable [amd64])
`

test("apt's simulation is parsed into new, upgraded and removed packages, and a removal is unsafe", () => {
  const seen = parseAptSimulation(words)
  assert.equal(seen, { installed: ['python3-ntp', 'ntpsec'], upgraded: ['libssl3'], removed: ['chrony'] })
  assert.is(findUnsafeAptInstallReason(seen, ['ntpsec'], quiet), 'would remove chrony')
  assert.is(
    findUnsafeAptInstallReason(seen, ['ntpsec'], quiet, ['chrony']),
    null,
    'unless the new package is meant to replace it',
  )
})

test('an installation may upgrade a package only if nothing running uses it and it is not part of Proxmox VE', () => {
  const seen = { installed: ['curl'], upgraded: ['libcurl4'], removed: [] }
  assert.is(findUnsafeAptInstallReason(seen, ['curl'], quiet), null)
  const why = 'would also upgrade libcurl4, which the host is running'
  assert.is(findUnsafeAptInstallReason(seen, ['curl'], { ...quiet, running: ['libcurl4'] }), why)
  const platform = { ...seen, upgraded: ['libpve-common-perl'] }
  assert.match(findUnsafeAptInstallReason(platform, ['curl'], quiet) ?? '', 'upgrade libpve-common-perl')
})

test('an installation of only new packages is safe, unless apt substitutes a package or disk space is short', () => {
  const only = { installed: ['libnew', 'tinc'], upgraded: [], removed: [] }
  assert.is(
    findUnsafeAptInstallReason(only, ['tinc'], { ...quiet, room: { neededKib: 1000, freeKib: 1_000_000 } }),
    null,
  )
  assert.is(findUnsafeAptInstallReason(only, ['tinc', 'mta'], quiet), 'would install libnew, tinc instead of mta')
  assert.match(
    findUnsafeAptInstallReason(only, ['tinc'], { ...quiet, room: { neededKib: 1000, freeKib: 2000 } }) ?? '',
    'of the 2 MiB of free disk space',
  )
})

test('hosts that share a group install packages one at a time in rollout order, and other hosts in parallel', () => {
  const { hosts } = renderSmallLab({ body: 'one' })
  const alone = { ...hosts['n1'], host: 'alone', groups: [] } as (typeof hosts)[string]
  const step = (host: string) => ({ writes: [{ host, changes: [], acts: [] }] })
  const waves = [[step('n3')], [step('n1'), step('alone')]] as unknown as Parameters<
    typeof buildPackageInstallQueues
  >[2]['waves']
  const turns = buildPackageInstallQueues(['alone', 'n1', 'n2', 'n3'], { hosts: { ...hosts, alone } }, { waves })
  assert.equal(turns, [['n3', 'n1', 'n2'], ['alone']])
})

test('a unit that never ran is enabled and started instead of reloaded', () => {
  const unit = 'web.service'
  const reload = [{ run: ['daemon-reload'] }, { unit, do: 'reload' }] as const
  assert.equal(addFirstStartUnitActions(reload, [unit]), [reload[0], { unit, do: 'enable' }, { unit, do: 'start' }])
  assert.equal(addFirstStartUnitActions(reload, ['other.service']), reload)
  const whole = [
    { unit, do: 'enable' },
    { unit, do: 'restart' },
  ] as const
  assert.equal(addFirstStartUnitActions(whole, [unit]), whole)
  assert.equal(addFirstStartUnitActions([{ unit, do: 'stop' }], [unit]), [{ unit, do: 'stop' }])
})

test('with "packages: install", a plan lists the packages that hosts newly need', () => {
  const after = renderSmallLab({ body: 'one' })
  const { n1, ...others } = after.hosts
  const plan = { kind: 'rollout', rollout: { format: 1, digest: '', lab: 'small', waves: [] } } as const
  assert.is(addNeededAptPackagesToPlan(plan, {}, after), plan)
  const { rollout } = addNeededAptPackagesToPlan(plan, others, { ...after, packages: 'install' })
  assert.equal((rollout as { readonly packages?: unknown }).packages, [{ host: 'n1', packages: ['web'] }])
  assert.ok(n1)
})

test.run()
