import type { Probe } from '../renderer.ts'
import { defineProbe } from '../shared/model/defaults.ts'
import type { CorosyncClusterSettings } from './settings.ts'

/**
 * Checks that the running corosync has exactly these nodes (with IDs, votes and addresses) and this quorum device, or
 * none. corosync-cmapctl 3.1.7 prints one key per line, such as "nodelist.node.0.name (str) = pve1". The nodes in
 * `optional` may be missing.
 */
export function corosyncRuntimeConfigProbe(
  { nodes, numbers, device }: CorosyncClusterSettings,
  optional: readonly string[] = [],
): Probe {
  const expectLine = (line: string) => `(?=[^]*^${line}$)`
  const rows = nodes.flatMap(({ name, id, votes, addresses, written = addresses }, index) => {
    if (optional.includes(name)) return []
    const keyPrefix = String.raw`nodelist\.node\.\k<n${index}>`
    return [
      expectLine(String.raw`nodelist\.node\.(?<n${index}>\d+)\.name \(str\) = ${escapeRegExp(name)}`),
      expectLine(String.raw`${keyPrefix}\.nodeid \(u32\) = ${id}`),
      expectLine(String.raw`${keyPrefix}\.quorum_votes \(u32\) = ${votes}`),
      ...written.map((address, link) =>
        expectLine(String.raw`${keyPrefix}\.ring${numbers[link]}_addr \(str\) = ${escapeRegExp(address)}`),
      ),
    ]
  })
  const names = nodes.map(({ name }) => `${escapeRegExp(name)}$`).join('|')
  const noOtherNodes = String.raw`(?![^]*^nodelist\.node\.\d+\.name \(str\) = (?!${names}))`
  const qdevicePattern =
    device === null
      ? String.raw`(?![^]*^quorum\.device\.model )`
      : [
          expectLine(String.raw`quorum\.device\.net\.host \(str\) = ${escapeRegExp(device.address)}`),
          expectLine(String.raw`quorum\.device\.net\.algorithm \(str\) = ${device.algorithm}`),
          expectLine(String.raw`quorum\.device\.votes \(u32\) = ${device.votes}`),
        ].join('')
  return defineProbe({
    title: 'corosync has the nodes and the quorum device of the definition',
    run: ['corosync-cmapctl', 'nodelist.', 'quorum.'],
    // The lookbehind anchors the pattern at the start of the output.
    stdout: `(?<![^])${rows.join('')}${noOtherNodes}${qdevicePattern}`,
    quote: String.raw`(?<=^nodelist\.node\.\d+\.(?:name|ring\d_addr) \(str\) = ).*|^quorum\.device\.(?:net\.host|net\.algorithm|votes) .*`,
  })
}

function escapeRegExp(text: string): string {
  return text.replaceAll(/[^A-Za-z0-9_:-]/g, String.raw`\$&`)
}
