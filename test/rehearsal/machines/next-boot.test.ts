import * as assert from 'uvu/assert'
import { rehearsalLeftovers, runTwinProgram, twinTest } from './rehearse.ts'

twinTest(
  'changes for the next boot are checked by the real programs, and listed until the host has booted',
  async () => {
    const removed = ['services/corosync.yaml', 'services/tinc.yaml', 'nodes/n2.yaml', 'nodes/n3.yaml', 'networks.yaml']
    const result = await runTwinProgram('test/labs/trio', 'next-boot.ts', [
      ...removed.map((file) => [file, '', null] as const),
      ['networks.yaml', null, 'public: { carrier: physical }\n'],
      ['nodes/n1.yaml', '  cluster: 10.7.0.11\n', ''],
    ])
    assert.is(result, 'passed')
    assert.equal(rehearsalLeftovers(), [])
  },
)

twinTest.run()
