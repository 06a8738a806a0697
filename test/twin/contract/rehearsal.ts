/** Nodes in namespaces, with the real corosync and the programs that a rehearsal installs on its nodes. */
import { once } from 'node:events'
import { createInterface } from 'node:readline'
import { proxmoxFiles } from '../../../scripts/lib/twin/machines/proxmox-node.ts'
import type { Target } from '../../proxmox/contract/runner.ts'
import { startNodes } from '../namespaces/nodes.ts'

/** One line in for each script, and one line out. Files and not pipes, because a script may start a daemon. */
const server = `while read -r node script; do
  printf '%s' "$script" | base64 -d >"$TOP/script"
  on "$node" "sh $TOP/script >$TOP/out 2>$TOP/err" </dev/null
  echo "$? $(base64 -w0 "$TOP/out") $(base64 -w0 "$TOP/err")"
done`

/** The namespaces have pvecm and pmxcfs already. The other programs go to /usr/local, which is private to each node. */
const install = [
  'set -e; hostname >/etc/hostname',
  'mount -t tmpfs programs /usr/local/lib; mount -t tmpfs programs /usr/local/bin',
  ...proxmoxFiles
    .filter(({ path }) => path.startsWith('/usr/') && !/pvecm|systemd|\.py$/.test(path))
    .map(({ path, content }) => {
      const place = path.replace(/^\/usr\/s?bin\//, '/usr/local/bin/')
      return `echo ${Buffer.from(content).toString('base64')} | base64 -d | install -D /dev/stdin ${place}`
    }),
].join('\n')

const prelude = 'PATH=$PATH:/usr/local/bin address1=10.9.0.1 address2=10.9.0.2\nhost_key() { echo key; }'

export async function withRehearsalNodes(use: (target: Target) => Promise<void>): Promise<void> {
  const child = startNodes(server)
  const lines = createInterface(child.stdout)[Symbol.asyncIterator]()
  const run: Target['run'] = async (node, script) => {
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
