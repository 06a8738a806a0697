/** Whole deployments from checkouts that must not destroy a guest. */
import { join } from 'node:path'
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { startGitLab } from '../../deployment/labs/git-lab.ts'
import { formatContainer, guestLabFiles } from '../../deployment/labs/guest-lab.ts'
import { assertRefused } from '../../tools/assert-refused.ts'
import { useAndClose } from '../../tools/closing.ts'

const withMail = (keys = '') => ({
  'lab.yaml': guestLabFiles['lab.yaml'],
  'networks.yaml': guestLabFiles['networks.yaml'],
  'nodes/pve1.yaml': guestLabFiles['nodes/pve1.yaml'],
  'services/proxmox.yaml': 'version: 9\n',
  'guests/mail.yaml': formatContainer(130, 'pve1', 'boot: false', keys),
})
const { 'guests/mail.yaml': _mail, ...withoutMail } = withMail()
const destroyMail = withMail('destroy: mail\nfinalBackup: false\n')

test('neither another branch nor an outdated clone destroys a guest, but the pulled main branch does', () =>
  useAndClose(startGitLab(withMail(), { proxmox: 'clustered', uncreatedGuests: ['mail'] }), async (lab) => {
    const { git, folder } = lab.repository
    const deploy = async (options: Parameters<typeof lab.deploy>[0] = {}) => {
      const { exit, note } = await lab.deploy(options)
      assert.is(exit, 0, note)
      return { note, exists: lab.read('pve1', 'etc/pve/nodes/pve1/lxc/130.conf') !== null }
    }
    const assertKept = async (reason: string, options: Parameters<typeof deploy>[0]) => {
      const { note, exists } = await deploy(options)
      assert.ok(exists, note)
      assert.match(note, new RegExp(`mail is not destroyed yet, because .*${reason}`))
    }
    git('update-ref', 'refs/remotes/origin/main', await lab.commit(withMail()))
    await deploy()

    git('switch', '-c', 'retire')
    await lab.commit(destroyMail)
    const messages = lab.hosts.messages()
    await assertRefused(lab.deploy(), 'other-branch', ['retire'], 2)
    assert.is(lab.hosts.messages(), messages)
    await assertKept('is not the main branch', { at: 'HEAD' })

    // The guest is kept after all, by a commit that changes no file.
    git('switch', 'main')
    git('merge', 'retire')
    const laptop = join(folder, 'node_modules/laptop')
    git('clone', folder, laptop)
    await lab.commit(withoutMail)
    await deploy()

    const onLaptop = { lab: join(laptop, 'lab') }
    await assertKept('pve1 is at', { ...onLaptop, at: 'HEAD' })
    await assertKept('has been deployed', onLaptop)

    await lab.commit(destroyMail)
    git('-C', laptop, 'pull', '--ff-only')
    assert.not.ok((await deploy(onLaptop)).exists)
  }))

test.run()
