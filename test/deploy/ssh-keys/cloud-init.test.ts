/** A deployment learns from git which keys have left a VM's `cloudInit`. Uses the real git, and simulated hosts. */
import * as assert from 'uvu/assert'
import { renderers } from '../../../renderers/index.ts'
import { loadRevisionToDeploy } from '../../../scripts/lib/bundle/revisions/deploy-target.ts'
import { readGitRefs } from '../../../scripts/lib/deploy/git-refs.ts'
import { withSelectedHosts } from '../../../scripts/lib/deploy/select-hosts.ts'
import { writeWithFolders } from '../../../scripts/lib/simulator/host-folder.ts'
import { suiteWithRepository } from '../../bundle/temporary-repository.ts'
import { hostFilePath, startTestBench } from '../../deployment/bench.ts'
import { guestLabFiles, renderGuestLab } from '../../deployment/labs/guest-lab.ts'
import { useAndClose } from '../../tools/closing.ts'
import { publicKeyOf } from '../../tools/ssh-keys.ts'
import { expectSuccess } from '../../tools/succeeded.ts'

const test = suiteWithRepository('SSH keys in cloudInit')

function labFiles(...names: readonly string[]) {
  const cloudInit = { ssh_authorized_keys: names.map((name) => publicKeyOf(name)) }
  const create = { image: 'local:import/debian.qcow2', cloudInit }
  const vm = { type: 'vm', os: 'other', vmid: 110, node: 'pve1', addresses: { public: '192.0.2.110' }, create }
  return { ...guestLabFiles, 'guests/wiki.yaml': JSON.stringify(vm) }
}

test('a run that changes nothing says that a key which has left still works', async ({ repository }) => {
  const commit = (files: Readonly<Record<string, string>>) => {
    const inLab = Object.fromEntries(Object.entries(files).map(([path, text]) => [`lab/${path}`, text]))
    return repository.commit({ '.gitignore': 'node_modules/\n', ...inLab })
  }
  const before = labFiles('anna', 'sam')
  repository.git('update-ref', 'refs/quorate/deployed', await commit(before))
  await commit(labFiles('anna'))

  const lab = `${repository.folder}/lab`
  const revision = await loadRevisionToDeploy({ lab, apply: false }, { note: () => {}, colour: false })
  const refs = await readGitRefs(lab, revision, undefined)
  const listener = { warn: () => {}, onMissingRef: () => {}, onDeployedCommit: () => Promise.resolve() }
  const { target, previousGuests } = await withSelectedHosts(refs, [], listener, (hosts) => Promise.resolve(hosts))

  const deployed = renderGuestLab(before)
  const starting = startTestBench(deployed, 40, renderers, { proxmox: 'clustered', uncreatedGuests: ['wiki'] })
  await useAndClose(starting, async (bench) => {
    writeWithFolders(hostFilePath(bench, 'pve1', 'var/lib/vz/import/debian.qcow2'), 'image')
    writeWithFolders(hostFilePath(bench, 'pve1', 'etc/pve/storage.cfg'), 'dir: local\n\tcontent import,snippets\n')
    await expectSuccess(bench.deployOnce(deployed, {}))
    for (const apply of [false, true]) {
      const { warnings = [] } = await expectSuccess(bench.deployOnce(target, { apply, previousGuests }))
      assert.equal(warnings.join().match(/key \w+ is not revoked on the VM \w+/g), [
        'key sam is not revoked on the VM wiki',
      ])
    }
  })
})

test.run()
