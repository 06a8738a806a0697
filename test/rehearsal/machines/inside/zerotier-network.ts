/** A private ZeroTier root and controller inside the sandbox, with users' devices and a package for the nodes. */
import { readFileSync } from 'node:fs'
import * as assert from 'uvu/assert'
import { simulatedWanNetnsName } from '../../../../scripts/lib/rehearsal/machines/network-commands.ts'
import { local } from './operator.ts'
import { waitUntil } from './wait-until.ts'

export interface PrivateZerotierNetwork {
  readonly id: string
  /** An apt archive with a test double of the vendor's package. It has the real daemon, which knows only our root. */
  readonly archive: string
  authorize(member: string, address: string): Promise<void>
  /** Joins from a new network namespace of this name, and returns the member ID. */
  addDevice(name: string, index: number): Promise<string>
}

const daemon = process.env['QUORATE_ZEROTIER'] ?? ''
/** The deployer's address in the simulated internet. */
const rootAddress = '198.18.0.2'
const settings = JSON.stringify({ settings: { portMappingEnabled: false, allowTcpFallbackRelay: false } })

/** The daemons end with the sandbox's PID namespace. */
export async function startPrivateZerotierNetwork(
  folder: string,
  routes: readonly { readonly target: string; readonly via?: string }[],
): Promise<PrivateZerotierNetwork> {
  const run = (script: string) => local(`mkdir -p ${folder}; cd ${folder}; ${script}`)
  const createMember = (name: string) =>
    run(`mkdir -p ${name}/networks.d; cd ${name}; echo '${settings}' >local.conf
      '${daemon}' -i generate identity.secret identity.public >&2; cut -d: -f1 identity.public`)
  const start = (name: string, prefix = '') =>
    run(`cp planet ${name}/; ${prefix} '${daemon}' -U ${folder}/${name} >${name}/log 2>&1 &`)

  // A "planet" file replaces the vendor's roots.
  const id = `${await createMember('root')}00ab01`
  const world = JSON.parse(await run(`'${daemon}' -i initmoon root/identity.public`)) as { roots: readonly object[] }
  const roots = [{ ...world.roots[0], stableEndpoints: [`${rootAddress}/9993`] }]
  await run(`echo '${JSON.stringify({ ...world, worldType: 'planet', roots })}' >world.json
    '${daemon}' -i genmoon world.json; mv ./*.moon planet`)
  await start('root')

  const post = async (path: string, values: object): Promise<boolean> => {
    const headers = { 'X-ZT1-Auth': readFileSync(`${folder}/root/authtoken.secret`, 'utf8').trim() }
    const request = { method: 'POST', headers, body: JSON.stringify(values) }
    return (await fetch(`http://127.0.0.1:9993/controller/network/${id}${path}`, request)).ok
  }
  await waitUntil(() => post('', { name: 'our lab', private: true, routes }), 30)

  await run(String.raw`mkdir -p archive tree/DEBIAN tree/usr/lib/systemd/system; cd tree
    install -D '${daemon}' usr/sbin/zerotier-one; ln -s zerotier-one usr/sbin/zerotier-cli
    install -D -m 0644 ../planet var/lib/zerotier-one/planet
    printf '[Service]\nExecStart=/usr/sbin/zerotier-one\nRestart=always\n[Install]\nWantedBy=multi-user.target\n' >usr/lib/systemd/system/zerotier-one.service
    printf 'Package: zerotier-one\nVersion: 1\nArchitecture: all\nMaintainer: test <test@example.org>\nDescription: test\n' >DEBIAN/control
    printf '#!/bin/sh\nuseradd -rU zerotier-one\n' >DEBIAN/postinst; chmod 0755 DEBIAN DEBIAN/postinst
    cd ../archive; dpkg-deb -Znone --root-owner-group --build ../tree one.deb
    { dpkg-deb -f one.deb; echo Filename: ./one.deb; stat -c 'Size: %s' one.deb; echo SHA256: $(sha256sum <one.deb | cut -c 1-64); } >Packages`)

  return {
    id,
    archive: `${folder}/archive`,
    async authorize(member, address) {
      assert.ok(await post(`/member/${member}`, { authorized: true, ipAssignments: [address] }))
    },
    async addDevice(name, index) {
      const member = await createMember(name)
      const [wan, device] = [`ip -n ${simulatedWanNetnsName}`, `ip -n ${name}`]
      await run(`touch ${name}/networks.d/${id}.conf; ip netns add ${name}
        ${wan} link add to-${name} up type veth peer name eth0 netns ${name}
        ${wan} address add 172.30.${index}.1/24 dev to-${name}; ${device} address add 172.30.${index}.2/24 dev eth0
        ${device} link set lo up; ${device} link set eth0 up; ${device} route add default via 172.30.${index}.1`)
      await start(name, `ip netns exec ${name}`)
      return member
    },
  }
}
