/** The comment shows the whole help of an error that a lab can accept, with the entry ready to be copied. */
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { renderers } from '../../renderers/index.ts'
import { parseAndValidateLab } from '../../scripts/lib/definition/definition.ts'
import { findExampleValues } from '../../scripts/lib/definition/rules/example-values.ts'
import { reviewCommentBody } from '../../scripts/lib/review/markdown/review-comment.ts'
import { k3sMistakes } from '../renderers/mistakes/k3s.ts'
import { applyEdits } from '../renderers/mistakes/mistake.ts'
import { labValuesToSources, type LabValues } from '../settings/lab-files.ts'
import { blankReview } from './reviews.ts'

const buildLab = (address: string, services: LabValues): LabValues => ({
  'lab.yaml': { name: 'lab', platform: 'debian', management: { network: 'public' } },
  'networks.yaml': { public: { carrier: 'physical' } },
  'nodes/n1.yaml': { id: 1, addresses: { public: { port: 'eno1', address } } },
  ...services,
})
const findK3sLab = (rule: string) => applyEdits(k3sMistakes.find(([problem]) => problem === `error ${rule}`)![1])

const labsByRule: Record<string, LabValues> = {
  'service-exposed': buildLab('198.51.100.11/24', {
    'services/etcd.yaml': { cluster: 'a', network: 'public', hosts: ['nodes'] },
  }),
  'documentation-address': buildLab('192.168.1.11/24', {
    'services/time.yaml': { hosts: ['n1'], servers: ['2001:db8::7'] },
  }),
  'k3s-agents-have-server-token': findK3sLab('k3s-agents-have-server-token'),
  'k3s-pods-in-other-network': findK3sLab('k3s-pods-in-other-network'),
}

for (const [rule, values] of Object.entries(labsByRule)) {
  test(`the comment shows the entry that accepts ${rule}`, () => {
    const definition = parseAndValidateLab(labValuesToSources(values), 'lab', renderers)
    const { problems } = definition.withFindings(
      findExampleValues(definition.draft.lab, definition.definitionFiles, false),
    )
    const problem = problems.find((each) => each.rule === rule)!

    const body = reviewCommentBody({ ...blankReview, problems: [problem] }, null)
    assert.match(body.replaceAll('`', ''), `help: ${problem.help}\n`)
    assert.match(body, `\`${/\{ rule: .*?\}/.exec(problem.help)![0]}\``)
  })
}

test.run()
