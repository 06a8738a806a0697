/** `quorate pull`: copies changes from Proxmox VE into the working tree. Changes no host, and commits nothing. */
import { mkdir, writeFile } from 'node:fs/promises'
import { dirname, join, resolve } from 'node:path'
import { runsProxmox } from '../../renderers/renderer.ts'
import { sshTransport, createLabConnector } from '../cli/host-transport.ts'
import { openLab } from '../cli/open-lab.ts'
import type { HostCommandOptions } from '../cli/options.ts'
import type { TerminalOutput } from '../cli/terminal.ts'
import { printResult, printWarning } from '../cli/print-result.ts'
import type { HostFacts } from '../lib/hosts/state/facts.ts'
import { mergeSshRoutes } from '../lib/ssh/routes.ts'
import { usageError, refused, type ExitCode } from '../lib/failure.ts'
import { resolveLabFolderPaths } from '../lib/inventory/lab-folder.ts'
import { planPull } from '../lib/inventory/pull/plan-pull.ts'
import { loadImportReaders, scanHostsForImport } from '../lib/inventory/scan-hosts.ts'
import { buildPullDocument, formatPullReport } from '../lib/review/text/pull-text.ts'
import { findRepoRoot } from '../lib/roots.ts'
import { filterValues } from '../../renderers/shared/collections.ts'

export interface PullCommandOptions extends HostCommandOptions {
  /** Positional arguments: the guests to limit the pull to, by name or VMID. */
  readonly positionals: readonly string[]
  readonly apply: boolean
}

/** Returns 1 if a change is left that blocks a deployment. */
export async function runPullCommand(
  options: PullCommandOptions,
  terminal: TerminalOutput,
  transport = sshTransport,
): Promise<ExitCode> {
  const folder = resolve(options.lab)
  const { lab, sources, target, renderers, onHosts } = await openLab(null, options, terminal, transport)
  const [service] = await loadImportReaders(renderers.filter((each) => each.guestOrder !== undefined))
  if (service === undefined || target.guestOrder === undefined)
    throw usageError('usage', 'quorate pull', {
      what: 'the lab has no services/proxmox.yaml',
      next: 'add that file, with the line  version: 9',
    })
  const without = Object.keys(target.hosts).filter((host) => !runsProxmox(target.hosts[host]))
  const facts = await onHosts((hosts) => Promise.resolve(hosts.facts), { apply: false, without })
  refuseUnsettledNodes([...facts.values()])
  const routes = mergeSshRoutes(target, {})
  // If no node has answered, this fails with the reason.
  const answering = filterValues(routes, (_, host) => (facts.size === 0 ? !without.includes(host) : facts.has(host)))
  const nodes = await scanHostsForImport(answering, await createLabConnector(target, options, transport), [service])
  for (const host of Object.keys(routes).filter((each) => !without.includes(each) && !facts.has(each)))
    printWarning(terminal, `${host} does not answer, so the settings of its guests are not pulled`)
  const { schema } = resolveLabFolderPaths(folder, findRepoRoot(folder))
  const tree = { sources, lab, rendering: target }
  const plan = planPull({ tree, reader: service.reader, renderers, schema, nodes, facts, guests: options.positionals })
  for (const { path, after } of options.apply ? plan.files : []) {
    await mkdir(dirname(join(folder, path)), { recursive: true })
    await writeFile(join(folder, path), after)
  }
  const document = buildPullDocument(lab.name, plan, options.apply)
  const exit = plan.conflicts.length + plan.left.length > 0 ? 1 : 0
  return printResult(terminal, options.json && document, () => formatPullReport(document), exit)
}

/** A step that may still be rolled back would look like an edit, and an unmounted /etc/pve like a deletion. */
function refuseUnsettledNodes(nodes: readonly HostFacts[]): void {
  const busy = nodes.find(({ lease, managed }) => lease !== null || managed.some(({ intact }) => intact === 'pending'))
  if (busy !== undefined)
    throw refused('pull-unsafe', busy.host, {
      what: `a run is in progress on ${busy.host}, or was interrupted`,
      next: 'wait for it, or finish it with "quorate deploy --apply"; then pull again',
    })
  const empty = nodes.find(({ managed }) =>
    managed.some(({ path, intact }) => intact === 'missing' && /^\/etc\/pve\/(?:user|storage)\.cfg$/.test(path)),
  )
  if (empty !== undefined)
    throw refused('pull-unsafe', empty.host, {
      what: `files are missing in /etc/pve on ${empty.host}`,
      next: 'check "systemctl status pve-cluster" there, and run "quorate drift"',
    })
}
