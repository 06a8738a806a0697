/** Nodes in namespaces, with the real corosync and the programs that a rehearsal installs on its nodes. */
import { once } from 'node:events'
import { createInterface } from 'node:readline'
import { proxmoxTestDoubleFiles } from '../../../scripts/lib/rehearsal/machines/proxmox-doubles.ts'
import type { ContractTarget } from '../../proxmox/contract/runner.ts'
import { startNamespaceNodes } from '../../rehearsal/namespaces/nodes.ts'

/**
 * Reads one line per script and prints one line with its result. Output goes to files instead of pipes, because a
 * script may start a daemon.
 */
const server = `while read -r node script; do
  printf '%s' "$script" | base64 -d >"$TOP/script"
  on "$node" "sh $TOP/script >$TOP/out 2>$TOP/err" </dev/null
  echo "$? $(base64 -w0 "$TOP/out") $(base64 -w0 "$TOP/err")"
done`

/**
 * The namespaces already have pvecm and pmxcfs. The other programs are installed in /usr/local, which is private to
 * each node.
 */
const install = [
  'set -e; hostname >/etc/hostname',
  'mount -t tmpfs programs /usr/local/lib; mount -t tmpfs programs /usr/local/bin',
  ...proxmoxTestDoubleFiles
    .filter(({ path }) => path.startsWith('/usr/') && !/pvecm|systemd|\.py$/.test(path))
    .map(({ path, content }) => {
      const destination = path.replace(/^\/usr\/s?bin\//, '/usr/local/bin/')
      return `echo ${Buffer.from(content).toString('base64')} | base64 -d | install -D /dev/stdin ${destination}`
    }),
].join('\n')

const prelude = 'PATH=$PATH:/usr/local/bin address1=10.9.0.1 address2=10.9.0.2\nhost_key() { echo key; }'

export async function withRehearsalNodes(use: (target: ContractTarget) => Promise<void>): Promise<void> {
  const child = startNamespaceNodes(server)
  const lines = createInterface(child.stdout)[Symbol.asyncIterator]()
  const run: ContractTarget['run'] = async (node, script) => {
    child.stdin.write(`${node.slice(-1)} ${Buffer.from(script).toString('base64')}\n`)
    const line = await lines.next()
    if (line.done === true) throw new Error('the nodes have ended')
    const [exit, ...outputs] = line.value.split(' ')
    const [stdout = '', stderr = ''] = outputs.map((text) => Buffer.from(text, 'base64').toString())
    return { exit: Number(exit), stdout, stderr }
  }
  const closed = once(child, 'close')
  try {
    for (const node of ['pve1', 'pve2'] as const) {
      const { exit, stderr } = await run(node, install)
      if (exit !== 0) throw new Error(stderr)
    }
    await use({ name: 'rehearsal', prelude, run })
  } finally {
    child.stdin.end()
    await closed
  }
}
