/** Runs the commands that refusals print against the real daemons, in a network namespace. */
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { etcd } from '../../../renderers/etcd/index.ts'
import { slapd } from '../../../renderers/slapd/index.ts'
import { requireValidLabState } from '../../settings/state.ts'
import { withFilledFiles } from '../filled-files.ts'
import { buildSmallLab } from '../small-lab.ts'
import { patchService } from '../small-lab-patches.ts'
import { daemonSkipReason, inNamespace } from './namespace.ts'

function daemonTest(title: string, programs: readonly [string, ...string[]], run: () => Promise<void>): void {
  const why = daemonSkipReason(...programs)
  if (why === null) test(title, run)
  else test.skip(`${title} (skipped: ${why})`, () => {})
}

function extractCommand(manual: string, pattern: RegExp): string {
  const command = pattern.exec(manual)?.[1]
  assert.ok(command, manual)
  return command
}

const labWith = (service: string, keys: string) => requireValidLabState(buildSmallLab(patchService(service, keys))).lab

const prelude = `
mount -t tmpfs tmpfs /var/lib && mount -t tmpfs tmpfs /run || exit 199
ip link set lo up
for each in 1 2; do ip addr add 10.9.0.$each/32 dev lo; done
retry() { tries=0; until "$@"; do tries=$((tries + 1)); [ $tries != 60 ] || exit 1; sleep 0.5; done; }
`

/** $1 and $2: the files before and after n2 joins. The other arguments are the printed commands. */
const joinAndLeave = `${prelude}
# Only root exists in the namespace.
runuser() { shift 3; exec "$@"; }
start() {
  ( set -a; . "$1/etc/default/etcd"; . "$1/etc/default/etcd-first-start"; ETCD_DATA_DIR=\${2-$ETCD_DATA_DIR}; exec etcd ) >/dev/null 2>&1 &
}
start "$1/n1" /var/lib/n1
retry etcdctl --endpoints=http://10.9.0.1:2379 put before kept
id=$(eval "$3" | awk '$1 == "Member" { print $2 }')
(eval "$4") >/dev/null 2>&1 & manual=$!
retry eval "$5 $id"
kill $manual; wait $manual
start "$2/n2"
retry etcdctl --endpoints=http://10.9.0.2:2379 put joined kept
echo "== joined"; eval "$6"
retry eval "$7 $(eval "$6" | awk -F ', ' '$3 == "n1" { print $1 }')"
retry etcdctl --endpoints=http://10.9.0.2:2379 put left kept
echo "== left"; eval "$6"
echo "== keys"; etcdctl --endpoints=http://10.9.0.2:2379 get --prefix --keys-only ''
`

daemonTest('the only etcd member is replaced without losing data', ['etcd', 'etcdctl', 'ip'], () => {
  const members = (hosts: string) =>
    labWith('etcd', `cluster: small, network: lan, clients: anybody, hosts: [${hosts}]`)
  const [old, both, next] = [members('n1'), members('n1, n2'), members('n2')]
  const join = etcd.transition(etcd.settings(old), etcd.settings(both))
  const leave = etcd.transition(etcd.settings(both), etcd.settings(next))
  if (join.kind !== 'by-hand' || leave.kind !== 'by-hand') throw new Error(`${join.kind}, ${leave.kind}`)
  const commands = [
    extractCommand(join.manual, /(etcdctl \S+ member add [^;]+);/),
    extractCommand(join.manual, /and run (runuser [^;]+);/),
    extractCommand(join.manual, /(etcdctl \S+ member promote) ID/),
    extractCommand(leave.manual, /(etcdctl \S+ member list)/),
    extractCommand(leave.manual, /(etcdctl \S+ member remove) ID/),
  ]
  return withFilledFiles(old, (before) =>
    withFilledFiles(both, async (after) => {
      const { status, stdout, stderr } = inNamespace(joinAndLeave, before, after, ...commands)
      assert.is(status, 0, stdout + stderr)
      const [, joined = '', left = '', keys = ''] = stdout.split(/^== .*\n/m)
      assert.match(joined, new RegExp(join.done.stdout!, 'm'))
      assert.match(left, new RegExp(leave.done.stdout!, 'm'))
      assert.equal(keys.split('\n').filter(Boolean), ['before', 'joined', 'left'])
    }),
  )
})

/** $1 and $2: the server's files before and after. The other arguments are the printed commands. The database stays in place. */
const renameBase = `${prelude}
mkdir /var/lib/ldap /run/upper /run/work && cd /run || exit 199
mount -t overlay overlay -o lowerdir=/etc,upperdir=/run/upper,workdir=/run/work /etc || exit 199
start() {
  cp -r "$1/etc/." /etc/ && sed -i -E 's/^SLAPD_(USER|GROUP)=.*/SLAPD_\\1=/' /etc/default/slapd
  /etc/init.d/slapd start && sed -n 's/^ExecStartPost=-//p' /etc/systemd/system/slapd.service.d/quorate.conf | sh
} >&2
start "$1"
printf 'dn: uid=anna,ou=people,dc=old,dc=lab\\nobjectClass: inetOrgPerson\\nuid: anna\\ncn: a\\nsn: a\\nuserPassword: hers\\n' | ldapadd -Q -Y EXTERNAL -H ldapi:/// >&2
printf 'dn: cn=Jürgen,ou=people,dc=old,dc=lab\\nobjectClass: inetOrgPerson\\ncn: Jürgen\\nsn: a\\nuserPassword: his\\n' | ldapadd -Q -Y EXTERNAL -H ldapi:/// >&2
eval "$3" || exit 1
/etc/init.d/slapd stop >&2
start "$2"
eval "$4" || exit 1
eval "$5" >&2
export LDAPTLS_REQCERT=never
ldapwhoami -x -H ldaps://10.9.0.1 -D uid=anna,ou=people,dc=new,dc=lab -w hers &&
  ldapwhoami -x -H ldaps://10.9.0.1 -D cn=Jürgen,ou=people,dc=new,dc=lab -w his
`

daemonTest('users can log in after the base DN has changed', ['slapd', 'ldapsearch', 'ip'], () => {
  const [old, next] = ['old', 'new'].map((name) =>
    labWith('slapd', `hosts: [n1], network: lan, base: 'dc=${name},dc=lab'`),
  )
  const refusal = slapd.transition(slapd.settings(old!), slapd.settings(next!))
  if (refusal.kind !== 'refuse') throw new Error(refusal.kind)
  const commands = [/(ldapsearch [^;]+);/, /(sed [^;]+);/, /(ldapadd .+)$/].map((pattern) =>
    extractCommand(refusal.manual, pattern),
  )
  return withFilledFiles(old!, (before) =>
    withFilledFiles(next!, async (after) => {
      const { status, stdout, stderr } = inNamespace(renameBase, `${before}/n1`, `${after}/n1`, ...commands)
      assert.is(status, 0, stdout + stderr)
    }),
  )
})

test.run()
