/** A program for `runTwinProgram`. Publishes ports with Debian's Docker, on one server with the firewall. */
import * as assert from 'uvu/assert'
import type { LabEdit } from '../../edited-lab.ts'
import { configureDocker } from './docker-host.ts'
import { local, startOperatedTwin } from './operator.ts'
import { waitUntil } from './wait-until.ts'

const { sh, deploy, rollBack, twin, pass } = await startOperatedTwin()

/** A script that prints the ports on which a web server answers. */
function scan(address: string, ports: string): string {
  const get = `curl -sf -m 3 -o /dev/null http://${address}:$port/bin/busybox`
  return `for port in ${ports}; do { ! ${get} || echo $port; } & done | sort | xargs`
}

const listOpenPorts = () => local(scan('192.0.2.11', '8080 8081 8082 8083 8084'))
const expectOpen = (ports: string) => waitUntil(async () => (await listOpenPorts()) === ports)

/** Asks from Docker's default network and from another. The host's own web server on 8083 must stay closed. */
async function expectOpenToContainers(ports: string): Promise<void> {
  for (const container of ['plain', 'app']) {
    const enter = `nsenter --net -t "$(docker inspect -f '{{.State.Pid}}' ${container})"`
    const script = `${enter} sh -c '${scan('192.0.2.11', '8080 8082 8083 8084')}'`
    await waitUntil(async () => (await sh('n1', script)) === ports, 30)
  }
}

const withKeys = (text: string): readonly LabEdit[] => [['services/firewall.yaml', 'docker: false', text]]
const withFlow = (ports: string) => withKeys(`flows: { web: { from: [anywhere], to: [n1], tcp: ${ports} } }`)
const byDefault = withKeys('')
const server = '/bin/busybox httpd -f'
const startHostServer = (port: number) => sh('n1', `systemd-run ${server} -h /usr -p 192.0.2.11:${port}`)

configureDocker(twin.machine('n1').root)
await sh(
  'n1',
  `systemctl restart docker || { journalctl -n 30 -u docker; exit 1; }
  tar -C /usr -c bin/busybox | docker import - web; docker network create -o com.docker.network.bridge.name=apps stack
  run='docker run -d --restart always --stop-timeout 0'
  $run -p 8080:80 -p 8081:80 -p 127.0.0.1:8083:80 --name plain web ${server}
  $run -p 192.0.2.11:8082:80 --network stack --name app web ${server}`,
)
await startHostServer(8083)
await expectOpen('8080 8081 8082')

// The deployment refuses, and the flow that it prints keeps the ports open.
const refusal = JSON.stringify((await deploy(byDefault, [], 4))?.failure)
assert.match(refusal, 'n1 closes TCP 8080-8082, published by Docker')
await deploy(withFlow('[8080, 8081]'), [], 4)
assert.is(await listOpenPorts(), '8080 8081 8082')
await deploy(withKeys(/flows: \{.*?\} \}/.exec(refusal)?.[0] ?? ''))
assert.is(await listOpenPorts(), '8080 8081 8082')

await rollBack(withFlow('[8080]'), 'firewall.shut')
assert.is(await listOpenPorts(), '8080 8081 8082')

// Port 80 is the containers' own port, and must open nothing.
await deploy(withFlow('[80, 8080]'))
assert.is(await listOpenPorts(), '8080')
assert.equal((await deploy(withFlow('[80, 8080]')))?.steps, [])
assert.is(await sh('n1', scan('127.0.0.1', '8081 8083')), '8081 8083')
assert.is(await sh('n1', scan('192.0.2.11', '8081 8082 8083')), '8081 8082 8083')
await sh('n1', 'docker run --rm --network stack web /bin/busybox wget -O /dev/null http://app/bin/busybox')
await sh('n1', 'docker exec app /bin/busybox ping -c 1 -w 10 198.18.255.1')
await expectOpenToContainers('8080 8082')

// A new port is open only to containers, and only until another program takes it.
await sh('n1', `docker run -d -p 8084:80 --name late web ${server}`)
await expectOpenToContainers('8080 8082 8084')
assert.is(await listOpenPorts(), '8080')
await sh('n1', 'docker rm -f late')
await startHostServer(8084)
await waitUntil(async () => (await sh('n1', scan('192.0.2.11', '8084'))) === '8084')
await expectOpenToContainers('8080 8082')

await deploy(withFlow('[8081]'))
for (const action of ['reload quorate-firewall', 'restart quorate-firewall', 'restart nftables', 'restart docker']) {
  // Debian's nftables.service also flushes Docker's rules, after which docker-proxy answers every client.
  await sh('n1', `systemctl ${action}`)
  await expectOpen('8081')
  await expectOpenToContainers('8080 8082')
}

await sh('n1', 'systemctl stop docker.service; systemctl reload quorate-firewall; sleep 2')
assert.is(await sh('n1', 'systemctl is-active docker.service || true'), 'inactive')
await sh('n1', 'systemctl start docker')
await expectOpenToContainers('8080 8082')

await twin.powerOff('n1')
await twin.powerOn('n1')
await expectOpen('8081')
await expectOpenToContainers('8080 8082')

// The revert of a flow closes its port, and the revert of everything opens them all.
await deploy(byDefault)
assert.is(await listOpenPorts(), '')
await deploy([])
assert.is(await listOpenPorts(), '8080 8081 8082')
await sh('n1', 'docker restart app')
const unitState = 'systemctl show -P ActiveState quorate-docker-ports.service'
await waitUntil(async () => (await sh('n1', unitState)) === 'inactive', 30)
await pass()
