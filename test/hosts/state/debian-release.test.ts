/** Compares the release that hosts run with the one that the lab specifies. */
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { emptyHostInspectionQuery, inspectHost } from '../../../scripts/lib/hosts/state/inspect.ts'
import type { HostFacts } from '../../../scripts/lib/hosts/state/facts.ts'
import { describeDebianReleaseMismatches } from '../../../scripts/lib/deploy/debian-release-mismatch.ts'
import { renderEdited } from '../../rehearsal/edited-lab.ts'
import { createLocalHost } from '../../deployment/local-host.ts'
import { useAndClose } from '../../tools/closing.ts'

const runs = (all: Readonly<Record<string, string>>) =>
  Object.entries(all).map(([host, debian]) => ({ host, debian }) as HostFacts)

test('inspection reports the Debian version, or none if /etc/debian_version is missing', () =>
  useAndClose(createLocalHost(), async (host) => {
    const questions = emptyHostInspectionQuery
    assert.is((await inspectHost('host', host.session, questions)).debian, '')
    host.write('/etc/debian_version', '13.2\n')
    assert.is((await inspectHost('host', host.session, questions)).debian, '13.2')
  }))

test('hosts that run another Debian release than the lab says are named, with the key to change', async () => {
  const { hosts } = (await renderEdited('test/labs/trio', [['nodes/n3.yaml', 'id: 3', 'id: 3\ndebian: 13']])).rendering
  assert.is(describeDebianReleaseMismatches(runs({ n1: '12.9', n2: '', n3: '13.2' }), hosts), null)
  assert.match(
    describeDebianReleaseMismatches(runs({ n1: '13.2', n2: 'trixie/sid', n3: '12.9' }), hosts) ?? '',
    /^n1 runs Debian 13 \(the lab says 12\), n3 runs Debian 12 \(the lab says 13\).*"debian:" in lab.yaml/,
  )
})

test.run()
