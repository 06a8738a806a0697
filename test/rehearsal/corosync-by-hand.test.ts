/**
 * Follows the manual procedure for changes that quorate refuses to make to a running corosync, with the real corosync.
 */
import * as assert from 'uvu/assert'
import { corosync } from '../../renderers/corosync/index.ts'
import type { Lab } from '../../renderers/renderer.ts'
import { withLabValue } from '../renderers/with-lab-value.ts'
import { loadTestLab } from '../renderers/lab-folder.ts'
import { namespaceNodesTest, runOnNamespaceNodes } from './namespaces/nodes.ts'

const example = await loadTestLab('example')

/** Returns the commands from this change's refusal, as a user would run them after making `edits` to the file. */
function buildManualProcedure(after: Lab, edits: readonly string[]): string {
  const way = corosync.transition(corosync.settings(example), corosync.settings(after))
  if (way.kind !== 'refuse') throw new Error(way.kind)
  const command = (words: RegExp) => {
    const [found] = words.exec(way.manual) ?? []
    if (found === undefined) throw new Error(`it does not say ${words}: ${way.manual}`)
    return found
  }
  const place = command(/mv corosync\.conf\.new corosync\.conf/)
  const stops = way.manual.includes('systemctl stop') ? [/systemctl stop corosync/, /systemctl start corosync/] : []
  return `
    cat >$TOP/edit <<'END'
cd /etc/pve
next=$(($(sed -n 's/^ *config_version: //p' corosync.conf) + 1))
sed ${edits.map((edit) => `-e '${edit}'`).join(' ')} -e "s/config_version: .*/config_version: $next/" corosync.conf >corosync.conf.new
${place}
END
    for n in 1 2 3; do until_writable $n; done
    on 2 "sh $TOP/edit"
    for n in 1 2 3; do until_true $n 'grep -q "config_version: [4-9]" /etc/corosync/corosync.conf && cmp /etc/pve/corosync.conf /etc/corosync/corosync.conf'; done
    ${stops.map((words) => `for n in 1 2 3; do on $n '${command(words)}'; done`).join('\n    ')}
    for n in 1 2 3; do until_true $n 'corosync-quorumtool -s | grep -q "^Nodes: *3"'; done
  `
}

const votes = withLabValue(example, ['services', 'corosync', 'votes'], { pve1: 2 })
const name = withLabValue(example, ['services', 'corosync', 'cluster'], 'other')
const plain = withLabValue(example, ['services', 'corosync', 'crypto'], false)
const id = withLabValue(example, ['hosts', 'pve3', 'id'], 9)

namespaceNodesTest(
  'changed votes apply on reload; a new cluster name, node ID or encryption applies after a full restart',
  () => {
    const said = runOnNamespaceNodes(`
    one_cluster '--link0 10.9.0.N'
    ${buildManualProcedure(votes, ['/name: pve1/,/}/s/quorum_votes: 1/quorum_votes: 2/'])}
    until_true 3 'corosync-quorumtool -s | grep -q "^Total votes: *4"'
    ${buildManualProcedure(name, ['s/cluster_name: .*/cluster_name: other/'])}
    on 1 'corosync-cmapctl -g totem.cluster_name'
    ${buildManualProcedure(id, ['/name: pve3/,/}/s/nodeid: 3/nodeid: 9/'])}
    on 1 'corosync-quorumtool -l | grep -c "^ *9 "'
    ${buildManualProcedure(plain, ['s/secauth: .*/secauth: off/'])}
    on 1 'corosync-cmapctl -g totem.secauth'
    on 1 'corosync-quorumtool -s | grep ^Quorate'
  `)
    assert.equal(
      said.map((line) => line.replace(/\s+/g, ' ')),
      ['totem.cluster_name (str) = other', '1', 'totem.secauth (str) = off', 'Quorate: Yes'],
    )
  },
)

namespaceNodesTest.run()
