/** A program for `runTwinProgram`. Publishes ports with Debian's Docker, on one server with the firewall. */
import * as assert from 'uvu/assert'
import type { LabEdit } from '../../edited-lab.ts'
import { configureDocker } from './docker-host.ts'
import { local, startOperatedTwin } from './operator.ts'
import { waitUntil } from './wait-until.ts'

const { sh, deploy, rollBack, twin, pass } = await startOperatedTwin()

async function listOpenPorts(): Promise<string> {
  const open = 'curl -sf -m 3 -o /dev/null http://192.0.2.11:$port/bin/busybox'
  return await local(`for port in 8080 8081 8082; do if ${open}; then printf '%s ' $port; fi; done`)
}

const byDefault: readonly LabEdit[] = [['services/firewall.yaml', 'docker: false\n', '']]

function withFlow(ports: string): readonly LabEdit[] {
  const flow = `flows: { web: { from: [anywhere], to: [n1], tcp: ${ports} } }`
  return [['services/firewall.yaml', 'docker: false', flow]]
}

const expectOpen = (ports: string) => waitUntil(async () => (await listOpenPorts()) === ports)

configureDocker(twin.machine('n1').root)
await sh(
  'n1',
  `systemctl restart docker || { journalctl -n 30 -u docker; exit 1; }
  tar -C /usr -c bin/busybox | docker import - web; docker network create -o com.docker.network.bridge.name=apps stack
  docker run -d --restart always -p 8080:80 -p 8081:80 -p 127.0.0.1:8083:80 web /bin/busybox httpd -f
  docker run -d --restart always -p 8082:80 --network stack --name app web /bin/busybox httpd -f`,
)
await expectOpen('8080 8081 8082')

await deploy(byDefault, [], 4)
await deploy(withFlow('[8080, 8081]'), [], 4)
assert.is(await listOpenPorts(), '8080 8081 8082')

await deploy(withFlow('[8080, 8081, 8082]'))
await rollBack(withFlow('[8080]'), 'firewall.shut')
assert.is(await listOpenPorts(), '8080 8081 8082')

// Port 80 is the containers' own port, and must open nothing.
await deploy(withFlow('[80, 8080]'))
assert.is(await listOpenPorts(), '8080')
const fetch = (address: string) =>
  `/bin/busybox timeout 10 /bin/busybox wget -O /dev/null http://${address}/bin/busybox`
await sh('n1', ['127.0.0.1:8083', '127.0.0.1:8082', '192.0.2.11:8082'].map(fetch).join('; '))
await sh('n1', `docker run --rm --network stack web ${fetch('app')}`)
await sh('n1', 'docker exec app /bin/busybox ping -c 1 -w 10 198.18.255.1')

await deploy(withFlow('[8082]'))
await sh('n1', 'systemctl restart docker')
await expectOpen('8082')

await twin.powerOff('n1')
await twin.powerOn('n1')
await waitUntil(async () => (await twin.machine('n1').exec(['sh', '-c', fetch('192.0.2.11:8081')])).exit === 0)
await expectOpen('8082')

// The revert of a flow closes its port, and the revert of everything opens them all.
await deploy(byDefault)
assert.is(await listOpenPorts(), '')
await deploy([])
assert.is(await listOpenPorts(), '8080 8081 8082')
await pass()
