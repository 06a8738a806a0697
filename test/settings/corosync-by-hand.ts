/**
 * Follows, sentence by sentence, the manual steps in a refusal to change a running corosync. An unknown sentence is an
 * error, so that every command in such a refusal is tested.
 */
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { sha256 } from '../../scripts/lib/bundle/canonical.ts'
import type { LabRendering } from '../../scripts/lib/bundle/rendering.ts'
import type { DeployRequest } from '../../scripts/lib/engine/request.ts'
import type { LabValues } from './lab-files.ts'
import type { SettingsTestLab } from './simulated-lab.ts'
import { renderLabValues } from './state.ts'

interface AdviceContext {
  readonly lab: SettingsTestLab
  readonly to: LabValues
  readonly nodes: readonly [string, ...string[]]
}

interface Sentence {
  readonly words: RegExp
  follow(context: AdviceContext, found: readonly string[]): Promise<unknown>
}

const sentences: readonly Sentence[] = [
  {
    words:
      /^Disarm HA \((ha-manager crm-command disarm-ha freeze), or remove all HA resources and wait twenty minutes\)$/,
    follow: ({ lab, nodes }, [, command = '']) => lab.type(nodes[0], command),
  },
  {
    words:
      /^On one node, while the cluster is quorate: in \/etc\/pve, copy corosync\.conf to corosync\.conf\.new, edit the copy to match the output of {2}quorate render {2}and increment config_version, double-check it, then run mv corosync\.conf\.new corosync\.conf$/,
    follow: ({ lab, to, nodes }) => lab.type(nodes[0], editCorosyncConfCommand(renderLabValues(to))),
  },
  {
    words:
      /^Once \/etc\/corosync\/corosync\.conf is the same on all nodes, run (systemctl stop corosync) on all nodes, then (systemctl start corosync) on all nodes$/,
    async follow({ lab, nodes }, [, stop = '', start = '']) {
      // Compares with the first node's /etc/pve, because a node that has not received the change yet also has two equal
      // files.
      const text = readFileSync(join(lab.bench.lab.folder(nodes[0]), 'etc/pve/corosync.conf'), 'utf8')
      const isSame = `echo '${sha256(text)}  /etc/corosync/corosync.conf' | sha256sum --status -c`
      for (const command of [retryUntilSuccess(isSame), stop, start])
        for (const node of nodes) await lab.type(node, command)
    },
  },
  { words: /^The cluster has no quorum in between$/, follow: () => Promise.resolve() },
  {
    words:
      /^(?:When all nodes have rejoined,|Wait until corosync-quorumtool -s lists all members on every node, then) re-arm HA \((ha-manager crm-command arm-ha)\) and run: quorate deploy --adopt --apply$/,
    async follow({ lab, nodes }, [, arm = '']) {
      const allMembersJoined = `corosync-quorumtool -s | grep -q '^Nodes: *${nodes.length}$'`
      for (const node of nodes) await lab.type(node, retryUntilSuccess(allMembersJoined))
      await lab.type(nodes[0], arm)
    },
  },
  { words: /^Proxmox VE nodes need their cluster at every boot$/, follow: () => Promise.resolve() },
  {
    words:
      /^Keep corosync\.yaml in the lab, or stop managing the nodes and leave them unchanged: quorate release ([^.]+) --apply$/,
    follow: ({ lab, to }, [, hosts = '']) => lab.release(hosts.split(' '), to),
  },
]

/** Returns the options for the next deployment, or null if no sentence is recognized. */
export async function followCorosyncAdvice(
  lab: SettingsTestLab,
  to: LabValues,
  advice: string,
): Promise<Partial<DeployRequest> | null> {
  const texts = advice.replace(/\.$/, '').split('. ')
  const matches = texts.map((text) => {
    const sentence = sentences.find((candidate) => candidate.words.test(text))
    return { text, sentence, found: sentence?.words.exec(text) ?? [] }
  })
  if (matches.every(({ sentence }) => sentence === undefined)) return null
  for (const { text, sentence, found } of matches) {
    if (sentence === undefined) throw new Error(`nobody types this: "${text}"`)
    await sentence.follow({ lab, to, nodes: labNodeNames(to) }, found)
  }
  return { adopt: true }
}

export function labNodeNames(files: LabValues): readonly [string, ...string[]] {
  const hosts = Object.values(renderLabValues(files).hosts)
  const [first = '', ...others] = hosts.filter(({ kind }) => kind === 'node').map(({ host }) => host)
  return [first, ...others]
}

/** Returns shell code for the manual edit, which writes the new commit's file with the next config_version. */
function editCorosyncConfCommand({ hosts, contents }: LabRendering): string {
  const files = Object.values(hosts).flatMap(({ parts }) => parts.flatMap((part) => part.files))
  const content = files.find(({ path }) => path === '/etc/pve/corosync.conf')?.content ?? ''
  const text = (contents[content] ?? []).map((part) => (typeof part === 'string' ? part : '$next')).join('')
  return `cp /etc/pve/corosync.conf /etc/pve/corosync.conf.new
next=$(($(sed -n 's/^ *config_version:[^0-9]*//p' /etc/pve/corosync.conf) + 1))
cat > /etc/pve/corosync.conf.new <<END
${text}END
mv /etc/pve/corosync.conf.new /etc/pve/corosync.conf`
}

function retryUntilSuccess(command: string): string {
  return `tries=0
until ${command}; do
  tries=$((tries + 1))
  [ $tries -lt 200 ] || { echo 'this never came true' >&2; exit 1; }
  sleep 0.2
done`
}
