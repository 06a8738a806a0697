import type { ContractSection } from '../row.ts'

const json = '--output-format json'
const rule = (id: string) => `node-affinity: ${id}\\n\\tnodes pve1\\n\\tresources vm:501\\n\\n`

/** The calls with which a step reads its configuration back. They never go to test doubles, which have no parsers. */
export const configuration: ContractSection = {
  name: 'configuration',
  nodes: 'one',
  given: 'storages',
  cleanUp: 'rm -f "$pve/ha/rules.cfg" "$pve/ha/resources.cfg" "$pve/user.cfg" "$pve/jobs.cfg" "$pve/domains.cfg"',
  rows: [
    { title: 'storages are listed by ID', call: `pvesh get /storage ${json}`, json: { storage: 'disks' }, doubles: [] },
    {
      title: 'realms are listed by name',
      call: `pvesh get /access/domains ${json}`,
      json: { realm: 'pam' },
      doubles: [],
    },
    {
      title: 'realm sync jobs are listed by ID',
      given: String.raw`printf 'realm-sync: nightly\n\tschedule daily\n\tenabled 0\n\trealm away\n\tscope both\n' | write "$pve/jobs.cfg"`,
      call: `pvesh get /cluster/jobs/realm-sync ${json}`,
      json: { id: 'nightly' },
      doubles: [],
    },
    {
      title: 'a realm sync that cannot reach its directory does not report success',
      given: String.raw`printf 'ldap: away\n\tbase_dn dc=example\n\tserver1 127.0.0.1\n\tport 9\n\tuser_attr uid\n' | write "$pve/domains.cfg"`,
      call: 'pvesh create /access/domains/away/sync --scope both --enable-new 1 --remove-vanished none',
      stdout: /^(?![^]*successfully updated)[^]*starting sync for realm away/,
      doubles: [],
    },
    {
      title: 'groups are listed by name',
      given: String.raw`printf 'group:ops:::\npool:shop::::\nrole:Watcher:VM.Audit:\n' | write "$pve/user.cfg"`,
      call: `pvesh get /access/groups ${json}`,
      json: { groupid: 'ops' },
      doubles: [],
    },
    {
      title: 'users are listed by name',
      call: `pvesh get /access/users ${json}`,
      json: { userid: 'root@pam' },
      doubles: [],
    },
    {
      title: 'roles are listed by name',
      call: `pvesh get /access/roles ${json}`,
      json: { roleid: 'Watcher' },
      doubles: [],
    },
    { title: 'pools are listed by name', call: `pvesh get /pools ${json}`, json: { poolid: 'shop' }, doubles: [] },
    {
      title: 'HA resources are listed with their type',
      given: String.raw`printf 'vm: 501\n\tstate ignored\n' | write "$pve/ha/resources.cfg"`,
      call: `pvesh get /cluster/ha/resources ${json}`,
      json: { sid: 'vm:501' },
      doubles: [],
    },
    {
      title: 'an HA rule that is in use has no errors',
      given: `printf '${rule('one')}' | write "$pve/ha/rules.cfg"`,
      call: `pvesh get /cluster/ha/rules ${json}`,
      json: { rule: 'one', errors: undefined },
      doubles: [],
    },
    {
      title: 'an HA rule that is ignored has errors',
      given: `printf '${rule('one')}${rule('two')}' | write "$pve/ha/rules.cfg"`,
      call: `pvesh get /cluster/ha/rules ${json}`,
      stdout: /"errors":\{"resources":.*already used in another node affinity rule/,
      doubles: [],
    },
  ],
}
