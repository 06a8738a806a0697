/** Checks that `import` describes the guests of running nodes so exactly that a deployment has nothing to do. */
import { existsSync, readdirSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import * as assert from 'uvu/assert'
import { parse } from 'yaml'
import { lanNodeAddress } from './cluster-by-hand.ts'
import type { ProxmoxNodes } from './nodes.ts'
import { createLabUser, type LabUser } from './user.ts'

export interface ImportedGuestFile {
  readonly os?: string
  readonly addresses: Readonly<Record<string, unknown>>
  readonly create?: Readonly<Record<string, unknown>>
}

export interface ReimportedLab {
  readonly user: LabUser
  readonly report: string
  /** The content of each file in lab/guests/, by guest name. */
  readonly guests: Readonly<Record<string, ImportedGuestFile>>
}

/** Prints each guest's configuration, and every task, which includes starts and reboots. */
export const printGuestState = `find /etc/pve/nodes -name '[0-9]*.conf' | sort | xargs -r tail -v -n +1
cat /var/log/pve/tasks/index /var/log/pve/tasks/active 2>/dev/null | grep -oE 'UPID:[^ ]*:(qm|vz)[^ ]*' | sort -u`

const quorateState = '/var/lib/quorate'

/**
 * Imports the nodes of `lanLab` into a new repository and deploys it. Every guest in `names` must be imported with
 * `create`. The nodes' deployment records are moved away for the duration, as if no lab had been deployed to them.
 */
export async function assertReimportChangesNothing(
  nodes: ProxmoxNodes,
  names: readonly string[],
): Promise<ReimportedLab> {
  const onAllNodes = (script: string) => Promise.all(nodes.names.map((node) => nodes.sh(node, script)))
  const before = await onAllNodes(printGuestState)
  await onAllNodes(`[ ! -d ${quorateState} ] || mv ${quorateState} ${quorateState}.saved`)
  try {
    const imported = await importNodes(nodes)
    for (const name of names) assert.ok(imported.guests[name]?.create, `${name} has no "create":\n${imported.report}`)
    imported.user.commit()
    assert.match((await imported.user.quorate('deploy')).output, 'nothing to do')
    assert.match((await imported.user.deploy()).output, ' 0 steps confirmed')
    assert.equal(await onAllNodes(printGuestState), before)
    return imported
  } finally {
    await onAllNodes(
      `[ ! -d ${quorateState}.saved ] || { rm -rf ${quorateState}; mv ${quorateState}.saved ${quorateState}; }`,
    )
  }
}

async function importNodes(nodes: ProxmoxNodes): Promise<ReimportedLab> {
  const user = await createLabUser(null)
  user.useKeyOf(nodes)
  const pin = async (node: string) =>
    `${lanNodeAddress(node)} ${await nodes.sh(node, 'cut -d " " -f 1,2 /etc/ssh/ssh_host_ed25519_key.pub')}\n`
  const pins = join(user.lab, '../../known_hosts')
  writeFileSync(pins, (await Promise.all(nodes.names.map(pin))).join(''))
  const hosts = nodes.names.map((node) => `${node}=${lanNodeAddress(node)}`).join(' ')
  const { output: report } = await user.quorate(`import ${hosts} --known-hosts ${pins}`)
  const folder = join(user.lab, 'guests')
  const guests = (existsSync(folder) ? readdirSync(folder) : []).map((file) => {
    return [file.replace(/\.yaml$/, ''), parse(readFileSync(join(folder, file), 'utf8')) as ImportedGuestFile] as const
  })
  return { user, report, guests: Object.fromEntries(guests) }
}
