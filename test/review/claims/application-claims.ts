/** What a review says about applications and their data. The scenarios call theirs "store". */
import * as assert from 'uvu/assert'
import { listContainers } from '../../deployment/simulated-docker.ts'
import { assertBecomes, assertRemains, splitNames, type Claim, type DeployedChange } from './claim.ts'
import type { HostFolders } from './hosts.ts'

/** Relative to a host's root. Each gets a file "rows" before a change. */
export const applicationFolders = ['var/lib/docker/volumes/store_data/_data', 'opt/store/uploads']

function listRunning(hosts: HostFolders, host: string) {
  if (!hosts.isActive(host, 'docker.service')) return []
  return listContainers(hosts.path(host)).filter(({ state }) => state === 'running')
}

const isRunning = (host: string) => (hosts: HostFolders) => listRunning(hosts, host).length > 0

const readData = (hosts: HostFolders, host: string) =>
  applicationFolders.map((path) => hosts.read(host, `${path}/rows`))

function findOldHost({ old }: DeployedChange): string {
  return ['shop', 'wiki'].find((host) => old.read(host, 'opt/store/compose.yaml') !== '')!
}

function assertDataStays(change: DeployedChange): void {
  const host = findOldHost(change)
  assert.ok(readData(change.old, host)[0])
  assert.equal(readData(change.now, host), readData(change.old, host))
}

/** Whether the copy that the update has made has the data of a folder or a volume. */
function isSaved(change: DeployedChange, store: string): boolean {
  const host = findOldHost(change)
  const folder = applicationFolders.find((path) => path.includes(store.replace(/^the volume |^\//, '')))!
  const copies = 'var/lib/quorate-copies/store'
  const copy = change.now.list(host, copies).find((name) => !change.old.list(host, copies).includes(name))
  const saved = change.now.sh(host, `find ${copies}/${copy} -name rows -exec cat {} + -exec echo \\;`)
  return saved.includes(change.old.read(host, `${folder}/rows`))
}

export const applicationClaims: readonly Claim[] = [
  [
    /^Updates store: (\S+) (\S+) → (\S+)\.$/,
    (change, service, from, to) => {
      const images = [change.old, change.now].map((hosts) => listRunning(hosts, findOldHost(change))[0]?.image)
      assert.equal(images, [`store/${service}:${from}`, `store/${service}:${to}`])
    },
  ],
  [
    /^Saves the data of store first: (.*)\.$/,
    (change, stores) => {
      for (const store of splitNames(stores)) assert.ok(isSaved(change, store), store)
    },
  ],
  [
    /^Does not save (.*) \(.*\)\.$/,
    (change, stores) => {
      for (const store of splitNames(stores)) assert.not.ok(isSaved(change, store), store)
    },
  ],
  [
    /^Saves no data of store\.$/,
    (change) =>
      assert.equal(
        ['store_data', '/opt/store/uploads'].filter((store) => isSaved(change, store)),
        [],
      ),
  ],
  [
    /^store no longer mounts (\S+)\.$/,
    (change, path) => {
      const host = findOldHost(change)
      const inspect = (hosts: HostFolders) =>
        hosts.sh(
          host,
          `docker inspect --format '{{range .Mounts}}{{.Source}} {{end}}' ${listRunning(hosts, host)[0]?.id}`,
        )
      assertBecomes(false, change, (hosts) => inspect(hosts).includes(path))
    },
  ],
  [/^That data stays on the host, unused\.$/, assertDataStays],
  [/^The data of store does not move\.$/, assertDataStays],
  [
    /^store starts on (\S+) without the data from \S+\.$/,
    (change, host) => {
      assertBecomes(true, change, isRunning(host))
      assert.equal(readData(change.now, host), ['', ''])
    },
  ],
  [
    /^Its containers stop on (\S+), and the data stays there\.$/,
    (change, host) => {
      assertBecomes(false, change, isRunning(host))
      assertDataStays(change)
    },
  ],
  [/^The containers of store stop on (\S+)\.$/, (change, host) => assertBecomes(false, change, isRunning(host))],
  [
    /^Its volumes and the data in \S+ stay, so a revert brings it back\.$/,
    async (change) => {
      assertDataStays(change)
      const [host, reverted] = [findOldHost(change), await change.revert()]
      assert.equal([isRunning(host)(reverted), readData(reverted, host)], [true, readData(change.old, host)])
    },
  ],
  [/^store leaves the lab, but is not stopped\.$/, (change) => assertRemains(change, isRunning(findOldHost(change)))],
]
