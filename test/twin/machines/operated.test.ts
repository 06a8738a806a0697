/** A lab that is looked after, on real machines: each program asserts by itself. */
import { spawnSync } from 'node:child_process'
import * as assert from 'uvu/assert'
import { withWireguard } from '../../renderers/services/wireguard-lab.ts'
import { exampleWith, kubernetesPart } from '../example-part.ts'
import { leftBehind, runInside, twin } from './rehearse.ts'

twin(
  'a guest whose node dies starts where "failures" said, with its last copy, and its backup can be restored',
  async () => {
    assert.is(await runInside('scripts/demo/lab', 'live-on.ts', [['services/dnsmasq.yaml', '', null]]), 'passed')
  },
)

twin('updates and restarts cost one vote at a time, whatever goes wrong', async () => {
  assert.is(await runInside('scripts/demo/lab', 'upkeep.ts'), 'passed')
  assert.equal(leftBehind(), [])
})

twin('WireGuard changes without a cut between the others, and goes round each broken line', async () => {
  assert.is(await runInside('lab', 'wireguard.ts', [...exampleWith(), ...withWireguard]), 'passed')
})

const title = "Kubernetes' API serves again after each node's death and each change, and loses no write"
if (spawnSync('kube-apiserver', ['--version']).status === 0)
  twin(title, async () => assert.is(await runInside('lab', 'kubernetes.ts', kubernetesPart), 'passed'))
else twin.skip(`${title} (kube-apiserver is not installed)`, () => {})

twin.run()
