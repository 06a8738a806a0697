/** Certificates by ACME on real machines, with pebble as the authority. The test program makes its own assertions. */
import * as assert from 'uvu/assert'
import { findSystemProgram } from '../../tools/system-path.ts'
import { acmeTwinLab, withCertificate, withWildcard } from './acme/lab-edits.ts'
import { pebblePrograms } from './acme/pebble.ts'
import { rehearsalLeftovers, runRehearseCommand, runTwinProgram, twinTest, withLabRepository } from './rehearse.ts'

const title = 'three HAProxy hosts get a certificate, renew it under load, survive failed orders, and get a wildcard'
const missing = [...pebblePrograms, 'named', 'nsupdate'].filter((program) => findSystemProgram(program) === null)
if (missing.length > 0) twinTest.skip(`${title} (${missing.join(', ')} not installed)`, () => {})
else {
  twinTest(title, async () => {
    assert.is(await runTwinProgram(acmeTwinLab, 'acme.ts', [], [...withCertificate, ...withWildcard]), 'passed')
    assert.equal(rehearsalLeftovers(), [])
  })
}

twinTest('a rehearsal that adds a certificate passes without an ACME authority, and says so', async () => {
  await withLabRepository(acmeTwinLab, withCertificate, async (folder) => {
    const { exit, report, log } = await runRehearseCommand(folder)
    assert.is(exit, 0, log.slice(-4000))
    assert.match(JSON.stringify(report), 'a rehearsal contacts no authority')
    assert.not.match(log, 'ordering the certificate')
  })
})

twinTest.run()
