/** Prints how long a new container takes until its sshd answers, with quorate and by hand. Run it on an idle machine. */
import * as assert from 'uvu/assert'
import { bootLab, lanLab, templateVolume, writeLab, type ProxmoxNodes } from '../harness/nodes.ts'
import { sequentialSuite } from '../harness/sequential-suite.ts'
import { createLabUser, type LabUser } from '../harness/user.ts'

const test = sequentialSuite('the time of a new container')
let user: LabUser
let nodes: ProxmoxNodes

const sh = (script: string) => nodes.sh('pve1', script)
const address = (vmid: number) => `192.0.2.${vmid}`

/** Starts `create`, and watches the container's SSH port from the node. Stops the container afterwards. */
async function measureSeconds(vmid: number, create: () => Promise<unknown>) {
  const began = performance.now()
  const elapsed = () => (performance.now() - began) / 1000
  const watch = `until read -r banner </dev/tcp/${address(vmid)}/22; do sleep 0.1; done 2>/dev/null; echo "$banner"`
  const [ssh, finished] = await Promise.all([
    sh(`timeout 300 bash -c '${watch}'`).then((banner) => (assert.match(banner, /^SSH-2\.0-/), elapsed())),
    create().then(elapsed),
  ])
  await sh(`pct stop ${vmid}`)
  return { ssh, finished }
}

function createByHand(vmid: number) {
  const options = `--hostname guest${vmid} --rootfs local-zfs:8 --unprivileged 1 --features nesting=1`
  const access = `--net0 name=eth0,bridge=vmbr0,ip=${address(vmid)}/24 --ssh-public-keys /root/.ssh/authorized_keys`
  return measureSeconds(vmid, () => sh(`pct create ${vmid} ${templateVolume} ${options} ${access}; pct start ${vmid}`))
}

function createByDeploying(vmid: number) {
  const guest = { type: 'lxc', vmid, node: 'pve1', addresses: { lan: address(vmid) }, create: { storage: 'local-zfs' } }
  user.commit({ [`guests/guest${vmid}.yaml`]: JSON.stringify(guest) })
  return measureSeconds(vmid, () => user.quorate('deploy --apply'))
}

test('a node is deployed', async () => {
  user = await createLabUser(null)
  writeLab(user.lab, { ...lanLab(1), 'services/proxmox.yaml': 'version: 9\n' })
  nodes = await bootLab(user.lab)
  await user.trust(nodes)
  user.commit()
  await user.deploy()
  // By default the node looks for a missing neighbour only once a second.
  await sh('ip ntable change name arp_cache dev vmbr0 retrans 100')
})

// The durations are only printed, because tests do not assert on timing.
test('three containers are created by hand and three by quorate, and the median times are printed', async () => {
  const rounds: Record<'byHand' | 'deployed', Awaited<ReturnType<typeof measureSeconds>>>[] = []
  for (const vmid of [110, 120, 130])
    rounds.push({ byHand: await createByHand(vmid), deployed: await createByDeploying(vmid + 1) })
  const report = (title: string, way: 'byHand' | 'deployed'): number => {
    const sorted = (key: 'ssh' | 'finished') => rounds.map((round) => round[way][key]).toSorted((a, b) => a - b)
    const [[min = 0, ssh = 0, max = 0], [, finished = 0]] = [sorted('ssh'), sorted('finished')]
    const answer = `sshd answers after ${ssh.toFixed(1)} s (${min.toFixed(1)} to ${max.toFixed(1)} s)`
    process.stdout.write(`${title}: ${answer}; finished after ${finished.toFixed(1)} s\n`)
    return ssh
  }
  const ratio = report('deploy --apply', 'deployed') / report('pct create and pct start', 'byHand')
  process.stdout.write(`ratio until sshd answers: ${ratio.toFixed(2)} (goal: at most 1.3)\n`)
})

test.after(() => nodes.twin.close())
test.run()
