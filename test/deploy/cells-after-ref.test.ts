/** A run with --cells asks the hosts, because the clone's ref may be out of date. */
import * as assert from 'uvu/assert'
import { loadRevisionToDeploy } from '../../scripts/lib/bundle/revisions/deploy-target.ts'
import { readGitRefs } from '../../scripts/lib/deploy/git-refs.ts'
import { withSelectedHosts } from '../../scripts/lib/deploy/select-hosts.ts'
import type { HostFacts } from '../../scripts/lib/hosts/state/facts.ts'
import { suiteWithRepository } from '../bundle/temporary-repository.ts'
import { buildGitLabFiles } from '../deployment/labs/git-lab.ts'
import { assertRefused } from '../tools/assert-refused.ts'

const test = suiteWithRepository('cells in a clone with an old ref')

function labFiles(text: string, keys = '') {
  const item = `motd: { title: A file, hosts: [nodes], layer: monitoring, files: [/etc/motd]${keys} }\n`
  const files = Object.entries(buildGitLabFiles(['n1', 'n2'], item, { 'nodes/etc/motd': `${text}\n` }))
  return { '.gitignore': 'node_modules/\n', ...Object.fromEntries(files.map(([path, each]) => [`lab/${path}`, each])) }
}

test("a cell starts from the hosts' commit, and is refused if that connects it with other hosts", async ({
  repository,
}) => {
  repository.git('update-ref', 'refs/quorate/deployed', await repository.commit(labFiles('1')))
  const separate = await repository.commit(labFiles('2'))
  const grouped = await repository.commit(labFiles('3', ', minimum: 1, probe: [{ title: It runs, run: ["true"] }]'))
  const head = await repository.commit(labFiles('4'))

  const lab = `${repository.folder}/lab`
  const target = await loadRevisionToDeploy({ lab, apply: false }, { note: () => {}, colour: false })
  const refs = await readGitRefs(lab, target, undefined)
  const listener = { warn: () => {}, onMissingRef: () => {}, onDeployedCommit: () => Promise.resolve() }
  const findPreviousCommit = (commit: string) =>
    withSelectedHosts(refs, ['n1'], listener, async (hosts) => {
      const fact = { host: 'n1', pve: null, manifest: null, deployed: { commit, at: '' } } as HostFacts
      const inspection = { facts: new Map([['n1', fact]]), unreachable: new Map(), reachableErrors: new Map() }
      return (await hosts.confirmPreviousLab?.(inspection))?.deployedCommit
    })

  assert.is(await findPreviousCommit(separate), separate)
  await assertRefused(findPreviousCommit(grouped), 'deployment-held', [grouped.slice(0, 7)])
  // A job that is run again finds its own commit.
  assert.is(await findPreviousCommit(head), refs.deployed)
})

test.run()
