/** Transcripts of `quorate replace`. */
import { readFileSync, rmSync, writeFileSync } from 'node:fs'
import { test } from 'uvu'
import { filterValues } from '../../../renderers/shared/collections.ts'
import { createTemporaryRepository } from '../../bundle/temporary-repository.ts'
import { useAndClose } from '../../tools/closing.ts'
import { hostFilePath } from '../../deployment/bench.ts'
import { freshClusterNodes } from '../../deployment/labs/fresh-cluster.ts'
import { renderInitLab } from '../../deployment/labs/new-lab.ts'
import { reviveOldNode, startNodeReplacementLab, type NodeReplacementLab } from '../../deployment/labs/replaced-lab.ts'
import { encodeBase64Text } from '../../deployment/scripted-hosts.ts'
import { connectToHosts } from './host-calls.ts'
import { startTranscript } from './transcript.ts'

/** The firewall's steps run on several nodes at once, so their lines would come in any order. */
const withoutFirewall = (files: Readonly<Record<string, string>>) =>
  filterValues(files, (_text, path) => path !== 'services/firewall.yaml')

/** The repository has the deployed commit, and a later one with the address of the new pve2. */
async function withLostNode(use: (lab: NodeReplacementLab, repository: string) => Promise<void>): Promise<void> {
  const files: Record<string, string> = {}
  await renderInitLab(freshClusterNodes, (generated) => {
    for (const [path, text] of Object.entries(withoutFirewall(generated))) files[`lab/${path}`] = text
    return generated
  })
  const repository = await createTemporaryRepository()
  try {
    const deployed = await repository.commit(files)
    repository.git('update-ref', 'refs/quorate/deployed', deployed)
    const node = 'lab/nodes/pve2.yaml'
    await repository.commit({ [node]: files[node]!.replace('203.0.113.12/24', '203.0.113.77/24') })
    await useAndClose(startNodeReplacementLab(50, '203.0.113.77/24', withoutFirewall), (lab) => {
      // The test bench has recorded a commit that no repository has. The copy would make the edit look like damage.
      for (const host of ['pve1', 'pve3']) {
        const path = hostFilePath(lab.bench, host, 'var/lib/quorate/deployed')
        writeFileSync(path, readFileSync(path, 'utf8').replace('a'.repeat(40), deployed))
        rmSync(hostFilePath(lab.bench, host, 'var/lib/quorate/copy'), { recursive: true })
      }
      return use(lab, repository.folder)
    })
  } finally {
    await repository.remove()
  }
}

// One scenario, because the deployment that adds the new server is slow.
test('a replacement that is refused, fails and is resumed matches its transcript', () =>
  withLostNode(async (lab, repository) => {
    let isLocked = true
    const failure = [['told', '255', encodeBase64Text("cfs-lock 'file-corosync_conf' error: got lock request timeout")]]
    const transport = connectToHosts(lab.bench.lab, ({ verb }) =>
      isLocked && verb === 'cluster-tell' ? failure : undefined,
    )
    const { run, compareWith } = startTranscript(repository, transport)
    await run('pve2 is lost with three guests, and a new server has another address.', 'replace pve2')
    await run('The same as JSON.', 'replace pve2 --json')
    await run('The confirmation is missing.', 'replace pve2 --apply', 4)
    const powerOff = reviveOldNode(lab)
    await run('The old server is still running.', 'replace pve2 --off-for-good --apply', 4)
    powerOff()
    await run('The old server is off, but pvecm fails to remove it.', 'replace pve2 --off-for-good --apply', 4)
    isLocked = false
    await run('pvecm works again.', 'replace pve2 --off-for-good --apply')
    await run('A second run.', 'replace pve2 --off-for-good --apply --json')
    compareWith('replace')
  }))

test.run()
