/** One Debian server, with an apt archive from which it can install Docker. */
import { ensureRootfsImage, rehearsalImageAptPackages } from '../../../scripts/lib/rehearsal/machines/image.ts'
import { ledgerPackages } from '../../applications/real/ledger-images.ts'
import { dockerPackages } from '../../applications/real/start-registry.ts'
import { ensureDebianArchive } from '../../tools/debian-archive.ts'
import type { LabEdit } from '../edited-lab.ts'
import { runTwinProgram } from './rehearse.ts'

const removed = ['nodes/n2', 'nodes/n3', 'services/haproxy', 'services/keepalived']
const edits: readonly LabEdit[] = [
  ...removed.map((name): LabEdit => [`${name}.yaml`, '', null]),
  ['nodes/n1.yaml', 'id: 1', 'id: 1\ntags: [docker]'],
  ['services/firewall.yaml', 'hosts:', 'flows: { web: { from: [anywhere], to: [n1], tcp: [3000] } }\nhosts:'],
  ['lab.yaml', 'platform:', 'packages: install\nplatform:'],
]

/** Returns the last line of the program, which makes its own assertions. */
export function runDockerTwinProgram(program: string, { hasLedger = false } = {}): Promise<string> {
  return runTwinProgram('test/rehearsal/machines/acme/lab', program, edits, [], async (_, cache) => {
    const packages = [...rehearsalImageAptPackages([]), 'busybox-static', 'crun', 'nftables']
    const offered = [...dockerPackages, 'at', 'htop']
    return {
      n1: { packages, folder: await ensureRootfsImage({ packages, debian: 13 }, cache) },
      archive: { packages: offered, folder: await ensureDebianArchive(offered) },
      ...(hasLedger && { ledger: { packages: ledgerPackages, folder: await ensureDebianArchive(ledgerPackages) } }),
    }
  })
}
