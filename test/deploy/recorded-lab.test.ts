/** A deployment decides alike in every clone, because the hosts say which lab was deployed. */
import { rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import type { DeployCommandOptions } from '../../scripts/cli/deploy-lab.ts'
import type { DeployOutcome } from '../../scripts/lib/engine/outcome.ts'
import { refused } from '../../scripts/lib/failure.ts'
import { interceptMessages } from '../deployment/intercept-messages.ts'
import { runCommandLine } from '../deployment/labs/cli-lab.ts'
import { buildGitLabFiles, startGitLab, type GitLab, type GitLabFiles } from '../deployment/labs/git-lab.ts'
import { formatContainer, guestLabFiles } from '../deployment/labs/guest-lab.ts'
import { assertFailure } from '../tools/assert-refused.ts'
import { useAndClose } from '../tools/closing.ts'

const banner = 'banner: { title: A banner, hosts: [nodes], layer: monitoring, files: [/etc/banner] }\n'
const withNodes = (nodes: string, text = 'one\n') =>
  buildGitLabFiles(nodes.split(' '), banner, { 'nodes/etc/banner': text })

const setRef = ({ repository }: GitLab, commit: string | null) =>
  repository.git(
    'update-ref',
    ...(commit === null ? ['-d', 'refs/quorate/deployed'] : ['refs/quorate/deployed', commit]),
  )

/** Adds a second commit, so that HEAD's parent does not show the change. Returns that commit. */
async function commitAndBury(lab: GitLab, files: GitLabFiles): Promise<string> {
  return await lab.repository.commit({ 'notes.txt': await lab.commit(files) })
}

/** A dry run by default. `down` does not answer. */
async function deploy(lab: GitLab, options: Partial<DeployCommandOptions> = {}, down = '') {
  const messages: string[] = []
  const { out } = await lab.deploy({ json: true, apply: false, ...options }, (connect) =>
    interceptMessages(connect, ({ host, verb }, send) => {
      messages.push(`${host} ${verb}`)
      return host === down ? Promise.reject(refused('host-unreachable', host, { what: 'off', next: '-' })) : send()
    }),
  )
  const outcome = JSON.parse(out) as DeployOutcome
  return { ...outcome, names: Object.keys(outcome.hosts).join(' '), messages: messages.toSorted() }
}

const apply = async (lab: GitLab, options: Partial<DeployCommandOptions> = {}) =>
  assert.equal((await deploy(lab, { apply: true, ...options })).failure, null)

test('a removed node is found without the ref, with a stale ref and after a squash merge, but not on another branch', () =>
  useAndClose(startGitLab(withNodes('n1 n2 n3')), async (lab) => {
    const start = await lab.commit(withNodes('n1 n2'))
    const deployed = await lab.commit(withNodes('n1 n2 n3'))
    await apply(lab)

    await lab.repository.commit({ 'notes.txt': 'idle' })
    const idle = await deploy(lab, { apply: true })
    setRef(lab, null)
    assert.equal((await deploy(lab, { apply: true })).messages, idle.messages)

    await commitAndBury(lab, withNodes('n1 n2'))
    setRef(lab, deployed)
    const { hosts, names } = await deploy(lab)
    assert.is(names, 'n1 n2 n3')
    for (const ref of [start, null]) {
      setRef(lab, ref)
      assert.equal((await deploy(lab)).hosts, hosts)
      const status = await runCommandLine(lab.reach, `status --lab ${lab.lab}`)
      assert.match(status.out, `the last deployed commit is ${deployed.slice(0, 7)}; 1 later`)
    }

    // The removal changes nothing on n1 and n2, so it may have been deployed before n3 was switched off.
    const later = await deploy(lab, {}, 'n3')
    assert.equal([later.failure, later.names], [null, 'n1 n2'])
    assert.match(String(later.warnings), 'n3')
    assertFailure((await deploy(lab, {}, 'n2')).failure, 'host-unreachable')

    // The clone has the hosts' commit, but must not render it.
    lab.repository.git('reset', '-q', '--hard', start)
    assert.is((await deploy(lab)).names, 'n1 n2')

    lab.repository.git('merge', '-q', '--squash', deployed)
    lab.repository.git('commit', '-q', '-m', 'Squashed')
    await commitAndBury(lab, withNodes('n1 n2'))
    await apply(lab)
    assert.is(lab.read('n3', 'etc/banner'), null)
  }))

test('a removal that has reached only some nodes continues in a fresh clone, and is not repeated for a stale ref', () =>
  useAndClose(startGitLab(withNodes('n1 n2 n3')), async (lab) => {
    const first = await lab.commit(withNodes('n1 n2 n3'))
    await apply(lab)
    await commitAndBury(lab, withNodes('n1 n2', 'two\n'))
    await apply(lab, { only: ['n1'] })

    setRef(lab, null)
    await apply(lab)
    assert.is(lab.read('n3', 'etc/banner'), null)

    setRef(lab, first)
    assert.equal((await deploy(lab, {}, 'n3')).failure, null)
  }))

test('an unfinished first deployment continues in a fresh clone, and no clone may then change a VMID', () => {
  const files = { ...guestLabFiles, 'guests/wiki.yaml': formatContainer(110, 'pve1', '') }
  return useAndClose(startGitLab(files, { proxmox: 'clustered', uncreatedGuests: ['wiki'] }), async (lab) => {
    await lab.commit(files)
    await apply(lab, { only: ['pve2'], adopt: true })
    await lab.repository.commit({ 'notes.txt': 'later' })
    await apply(lab, { adopt: true })

    const wiki = files['guests/wiki.yaml'].replace('vmid: 110', 'vmid: 111')
    const head = await commitAndBury(lab, { ...files, 'guests/wiki.yaml': wiki })
    setRef(lab, null)
    assertFailure((await deploy(lab)).failure, 'guest-conflict', ['110', '111'])

    const shallow = join(lab.repository.folder, '.git/shallow')
    writeFileSync(shallow, `${head}\n`)
    assertFailure((await deploy(lab, { at: 'HEAD' })).failure, 'guest-conflict', ['110', '111'])
    rmSync(shallow)

    // A member of the cluster is not passed over.
    const { 'nodes/pve2.yaml': _, ...alone } = files
    await commitAndBury(lab, alone)
    assertFailure((await deploy(lab, {}, 'pve2')).failure, 'host-unreachable')
  })
})

test.run()
