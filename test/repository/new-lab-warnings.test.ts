/** A new lab has no warning that its owner cannot end, with or without its example guests. */
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { renderers } from '../../renderers/index.ts'
import { renderLab } from '../../scripts/lib/bundle/render.ts'
import { parseAndValidateLab } from '../../scripts/lib/definition/definition.ts'
import type { InitAnswers } from '../../scripts/lib/repository/answers.ts'
import { collectInitAnswers, type InitCommandOptionValues } from '../../scripts/lib/repository/collect-answers.ts'
import { generateNewLabYamlFiles } from '../../scripts/lib/repository/lab-files.ts'

function listRules(answers: InitAnswers, hasGuests: boolean): readonly string[] {
  const sources = Object.entries(generateNewLabYamlFiles(answers, renderers)).map(([path, text]) => ({
    path,
    text: hasGuests && path.startsWith('guests/') ? text.replaceAll(/^# (?= *[a-z]+:)/gm, '') : text,
  }))
  const { lab, problems } = parseAndValidateLab(sources, 'lab', renderers)
  assert.ok(lab, JSON.stringify(problems))
  const examples = sources.filter(({ path }) => path.startsWith('guests/'))
  assert.is(Object.keys(lab.hosts).length, answers.nodes.length + (hasGuests ? examples.length : 0))
  return [...problems, ...renderLab(lab, renderers, {}).findings].map(({ rule }) => rule)
}

async function answer(count: number, given: Partial<InitCommandOptionValues>): Promise<InitAnswers> {
  const subnet = given.shape === 'lan' ? '192.168.7' : '198.51.100'
  const node = Array.from({ length: count }, (_, index) => `n${index}=${subnet}.${11 + index}/24`)
  return await collectInitAnswers({ ...given, node }, 'lab', renderers, null)
}

const shapes: readonly Partial<InitCommandOptionValues>[] = [
  { shape: 'lan' },
  { shape: 'lan', storage: 'local-zfs', repository: 'no-subscription' },
  { shape: 'lan', platform: 'debian' },
  { shape: 'rented' },
  { shape: 'rented', carrier: 'wireguard' },
  { shape: 'rented', vpn: 'none' },
  { shape: 'rented', platform: 'debian' },
]

for (const shape of shapes) {
  for (const count of [1, 2, 3, 4, 5]) {
    // A single node has no VPN to choose a carrier for.
    if (count === 1 && shape.carrier !== undefined) continue
    test(`a new lab has no avoidable warning: ${count} nodes, ${JSON.stringify(shape)}`, async () => {
      const answers = await answer(count, shape)
      for (const hasGuests of [false, true])
        assert.equal(listRules(answers, hasGuests), count === 4 ? ['even-votes'] : [])
      // The help of even-votes suggests a quorum device.
      const witness = shape.shape === 'lan' ? '192.168.7.9' : '203.0.113.9'
      if (count % 2 === 0) assert.equal(listRules({ ...answers, witness }, true), [])
    })
  }
}

test('the VPNs fit into a small MTU that was read from the servers', async () => {
  const installed = { bridge: 'vmbr0', mtu: 1400, sshUser: 'root', sshPort: 22, usedVmids: [], dnsServers: [] }
  assert.equal(listRules({ ...(await answer(3, { carrier: 'wireguard' })), installed }, true), [])
})

test.run()
