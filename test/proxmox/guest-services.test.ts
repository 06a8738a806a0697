/** The services of guests in a container from the full template, on one real node. */
import { repositoryRoot } from '../conventions/source-tree.ts'
import { addGuestServiceTests, guestNetworks, type GuestBed } from '../vm/guest-services.ts'
import { guestAddress, startOutsideServers } from '../vm/outside-servers.ts'
import { bootLab, createScratchFolder, lanLab, writeLab } from './harness/nodes.ts'
import { mirrorUrl, startPackageMirror } from './harness/package-mirror.ts'
import { sequentialSuite } from './harness/sequential-suite.ts'
import { readTestBedSettings } from './harness/settings.ts'
import { createLabUser } from './harness/user.ts'

const test = sequentialSuite('services in a container')
const cleanups: (() => unknown)[] = []
let bed: GuestBed

const outsideAddress = new URL(mirrorUrl).hostname

const lab = {
  ...lanLab(1),
  'lab.yaml': `${lanLab(1)['lab.yaml']}domain: bed.internal\ntimeoutFactor: 3\n`,
  'networks.yaml': guestNetworks,
  'services/proxmox.yaml': 'version: 9\n',
}

const guest = `type: lxc
vmid: 110
node: pve1
addresses: { lan: ${guestAddress} }
create: { storage: local-zfs, options: { nameserver: ${outsideAddress} } }
`

test('a container is created from the template', async () => {
  const user = await createLabUser(null)
  writeLab(user.lab, lab)
  const nodes = await bootLab(user.lab, { preinstall: false })
  cleanups.push(() => nodes.twin.close())

  const mirror = await startPackageMirror(nodes, readTestBedSettings().archive)
  const outside = await startOutsideServers(await createScratchFolder('pebble'), outsideAddress, [])
  cleanups.push(
    () => mirror.close(),
    () => outside.stop(),
  )

  const launcher = `'${process.execPath}' '${repositoryRoot}/scripts/launcher.js'`
  bed = {
    type: 'lxc',
    outside,
    sh: (script) => nodes.sh('pve1', `pct exec 110 -- sh -ec '${script.replaceAll("'", String.raw`'\''`)}'`),
    quorate: async (line) => (await user.quorate(line)).output,
    commit: (files) => user.commit(files),
    setSecret: (name, value) => user.shell(`printf %s '${value}' | ${launcher} secrets set ${name}`),
    reboot: async () => {
      await nodes.sh('pve1', 'pct reboot 110')
    },
  }

  await user.trust(nodes)
  await user.quorate('secrets keygen')
  user.commit({ 'guests/web.yaml': guest })
  await user.quorate('deploy --apply')
})

addGuestServiceTests(test, () => bed)

test.after(async () => {
  for (const cleanup of cleanups.toReversed()) await cleanup()
})
test.run()
