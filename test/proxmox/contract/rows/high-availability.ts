import type { ContractSection } from '../row.ts'

const time = String.raw`\w{3} \w{3} [ \d]\d [\d:]{8} \d{4}`
const lines = (...patterns: readonly string[]) =>
  new RegExp(patterns.map((pattern) => `(?=[^]*^${pattern}$)`).join(''), 'm')
const until = (pattern: string) => `wait_for prints '${pattern}' ha-manager status`
const newestMigration = 'pvesh get /nodes/pve1/tasks --vmid 701 --typefilter vzmigrate --limit 1 --output-format json'

export const highAvailability: ContractSection = {
  name: 'high-availability',
  nodes: 'cluster',
  given: 'storages; ha_guest 701',
  cleanUp: `ha-manager remove ct:701; pct stop 701 || :; ha-manager crm-command disarm-ha freeze; ${until('^fencing disarmed')}`,
  rows: [
    {
      title: 'resources.cfg has a section for each guest',
      file: 'ha/resources.cfg',
      call: 'cat "$pve/ha/resources.cfg"',
      stdout: /^ct: 701\n\tmax_relocate 2\n\tstate started\n/m,
      doubles: [],
    },
    {
      title: 'rules.cfg has a section for each rule',
      given: 'ha-manager rules add node-affinity both --resources ct:701 --nodes pve1,pve2 --strict 1',
      file: 'ha/rules.cfg',
      call: 'cat "$pve/ha/rules.cfg"',
      stdout: /^node-affinity: both\n\tnodes pve1,pve2\n\tresources ct:701\n\tstrict 1\n/m,
      doubles: [],
    },
    {
      title: 'ha-manager status starts with the quorum, and says which watchdogs are active',
      given: until('^lrm pve1 .active'),
      call: 'ha-manager status',
      stdout: lines(
        '(?<![^])quorum OK',
        String.raw`fencing armed \(CRM watchdog active\)`,
        String.raw`lrm pve1 \(active, watchdog active, ${time}\)`,
      ),
      doubles: ['simulated'],
    },
    {
      title: 'lrm_status has a timestamp, in one line without a line break',
      file: 'nodes/*/lrm_status',
      call: 'cat "$pve/nodes/pve1/lrm_status"',
      stdout: /^\{.*"timestamp":\d+[,}].*$/,
      doubles: [],
    },
    {
      title: 'manager_status is written once HA has a guest',
      file: 'ha/manager_status',
      call: 'cat "$pve/ha/manager_status"',
      stdout: /^(?=.*"master_node":"pve)(?=.*"timestamp":\d+)(?!.*"timestamp".*"timestamp")(?!.*"disarm")/,
      doubles: [],
    },
    {
      title: 'an active LRM holds a lock that is named after its node',
      file: 'priv/lock/ha_agent_*_lock',
      call: 'test -d "$pve/priv/lock/ha_agent_pve1_lock"',
      doubles: [],
    },
    {
      title: 'the list of guests has their HA state',
      given: 'wait_for is_listed 701 running started',
      call: 'pvesh get /cluster/resources --type vm --output-format json',
      json: { vmid: 701, status: 'running', hastate: 'started' },
      doubles: ['simulated'],
    },
    {
      title: 'node-maintenance fails for an unknown node',
      call: 'ha-manager crm-command node-maintenance enable pve9',
      exit: 'nonzero',
      stderr: /no such cluster node 'pve9'/,
      doubles: ['simulated'],
    },
    {
      title: 'node-maintenance enable migrates the HA guests away, after the command has returned',
      call: 'ha-manager crm-command node-maintenance enable pve1',
      effect: ['wait_for is_listed 701 pve2 running started && echo moved', /moved/],
      doubles: ['simulated'],
    },
    {
      title: 'node-maintenance disable migrates the HA guests back',
      call: 'ha-manager crm-command node-maintenance disable pve1',
      effect: ['wait_for is_listed 701 pve1 started && echo moved', /moved/],
      doubles: ['simulated'],
    },
    {
      title: 'an ignored guest keeps running, and is listed as ignored',
      call: 'ha-manager set ct:701 --state ignored',
      effect: ['wait_for is_listed 701 running ignored && echo ignored', /ignored/],
      doubles: ['simulated'],
    },
    {
      title: 'HA manages an ignored guest again once its state is reset',
      call: 'ha-manager set ct:701 --state started',
      // The guest is listed as started at once, but HA drops a migration request until its manager has added the guest.
      effect: [
        `wait_for is_listed 701 running started && ${until('^service ct:701 .pve1, started')} && echo managed`,
        /managed/,
      ],
      doubles: ['simulated'],
      except: { simulated: 'its status lists no services' },
    },
    {
      title: 'pct migrate of an HA guest exits 0 although the migration fails, and HA starts the guest again',
      given: 'ha-manager set ct:701 --state started; hold_migration_lock 701',
      call: 'pct migrate 701 pve2 --restart',
      effect: [
        `wait_for prints 'lock file' ${newestMigration} && wait_for is_listed 701 pve1 running started && echo stayed`,
        /stayed/,
      ],
      doubles: ['simulated'],
    },
    {
      title: 'the task of a failed HA migration has its error as its status',
      given: 'release_migration_lock',
      call: newestMigration,
      json: { type: 'vzmigrate', upid: /^UPID:pve1:/, status: /^can't lock file .*pve-migrate-701/ },
      doubles: ['simulated'],
    },
    {
      title: 'pct migrate lets HA migrate its guest',
      call: 'pct migrate 701 pve2 --restart',
      effect: ['wait_for is_listed 701 pve2 running started && echo moved', /moved/],
      doubles: ['simulated'],
    },
    {
      title: 'pct migrate lets HA migrate its guest back',
      on: 'pve2',
      call: 'pct migrate 701 pve1 --restart',
      effect: ['wait_for is_listed 701 pve1 running started && echo moved', /moved/],
      doubles: ['simulated'],
    },
    {
      title: 'disarm-ha releases all watchdogs, after the command has returned',
      call: 'ha-manager crm-command disarm-ha freeze',
      effect: [
        `${until('^fencing disarmed')}; ha-manager status`,
        lines(
          String.raw`fencing disarmed, resource mode: freeze \(CRM watchdog released\)`,
          String.raw`lrm pve1 \(disarm mode, watchdog released, ${time}\)`,
        ),
      ],
      doubles: ['simulated'],
    },
    {
      title: 'manager_status says that HA is disarmed',
      file: 'ha/manager_status',
      call: 'cat "$pve/ha/manager_status"',
      stdout: /"disarm":\{[^}]*"state":"disarmed"/,
      doubles: [],
    },
    {
      title: 'arm-ha arms HA again',
      call: 'ha-manager crm-command arm-ha',
      effect: [`${until('^fencing armed')} && echo armed`, /armed/],
      doubles: ['simulated'],
    },
    { title: 'arm-ha exits 0 if HA is armed', call: 'ha-manager crm-command arm-ha', doubles: ['simulated'] },
    {
      title: 'ha-manager remove leaves the guest running',
      call: 'ha-manager remove ct:701',
      effect: ['pct status 701; grep -c 701 "$pve/ha/resources.cfg" || :', /running\n0\n/],
      doubles: ['simulated'],
    },
    {
      title: 'ha-manager add takes the properties of a resource as options',
      call: 'ha-manager add ct:701 --max_relocate 2 --state ignored',
      effect: ['cat "$pve/ha/resources.cfg"', /^ct: 701\n\tmax_relocate 2\n\tstate ignored\n/m],
      doubles: ['simulated'],
    },
  ],
}
