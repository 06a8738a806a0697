/** A real node joins a cluster and leaves it again, and keeps none of the cluster's secrets. */
import { readFileSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import * as assert from 'uvu/assert'
import { formPair, importPair } from './harness/cluster-by-hand.ts'
import { bootNodes, type ProxmoxNodes } from './harness/nodes.ts'
import { sequentialSuite } from './harness/sequential-suite.ts'
import { createLabUser, type LabUser } from './harness/user.ts'

const test = sequentialSuite('a leaving node')
let user: LabUser
let nodes: ProxmoxNodes

const addShare = (id: string) =>
  `pvesm add cifs ${id} --server nas.example.org --share ${id} --username pve --password ${id}-secret --content iso --disable 1`

/** Prints a part of each secret in hexadecimal, so that grep can find the binary key, and the secrets in config.db. */
const printPatterns = `hex() { od -An -v -tx1 | tr -d ' \\n'; echo; }
for file in /etc/corosync/authkey /etc/pve/priv/authkey.key /etc/pve/priv/pve-root-ca.key; do
  tail -c 120 $file | head -c 40 | hex
done
for id in office private; do tr -d '\\n' </etc/pve/priv/storage/$id.pw | hex; done`

/** Returns the files on pve3 that contain one of the patterns. */
function findSecrets(patterns: readonly string[]): Promise<string> {
  const folders = '/etc/pve/priv /etc/corosync /var/lib/pve-cluster /var/lib/quorate /root'
  return nodes.sh(
    'pve3',
    `find ${folders} -type f -size -8M | while read -r file; do
  if gzip -cdf <"$file" | od -An -v -tx1 | tr -d ' \\n' | grep -qF -e ${patterns.join(' -e ')}; then echo "$file"; fi
done`,
  )
}

test('a third node joins, and brings a storage with a password', async () => {
  user = await createLabUser(null)
  nodes = await bootNodes(3)
  await formPair(nodes)
  await nodes.sh('pve1', addShare('office'))
  await nodes.sh('pve3', `${addShare('private')}; pveum user add carl@pve`)
  await importPair(nodes, user)
  user.commit()
  await user.deploy()

  const second = readFileSync(join(user.lab, 'nodes/pve2.yaml'), 'utf8')
  rmSync(join(user.lab, 'as-found'), { recursive: true, force: true })
  user.commit({ 'nodes/pve3.yaml': second.replace('id: 2', 'id: 3').replace('192.0.2.12', '192.0.2.13') })
  await user.deploy('--adopt --at HEAD --accept-loss settings@pve3')
})

test("it leaves without the cluster's secrets, and keeps the settings that it did not bring", async () => {
  const patterns = (await nodes.sh('pve1', printPatterns)).split('\n')
  assert.is(patterns.filter((pattern) => pattern.length >= 40).length, 5)
  assert.match(await findSecrets(patterns), /\/etc\/corosync\/authkey[^]*\/config\.db[^]*\/before-join\./)

  user.commit({ 'nodes/pve3.yaml': null })
  const { output } = await user.deploy()
  assert.is(await findSecrets(patterns), '')
  assert.match(output.replaceAll(/\s+/g, ' '), "deleted its copy of the cluster's configuration")
  assert.is(await nodes.sh('pve1', printPatterns), patterns.join('\n'))
  assert.match(await nodes.sh('pve3', 'cat /var/lib/quorate/adopted/before-join.*/user.cfg'), 'carl@pve')
})

test.after(() => nodes.twin.close())
test.run()
