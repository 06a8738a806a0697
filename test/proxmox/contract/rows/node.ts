import { shippedDoubles, type ContractSection } from '../row.ts'

const json = '--output-format json'

export const nodeApi: ContractSection = {
  name: 'node',
  nodes: 'one',
  given: 'storages; container 401; vm 402',
  cleanUp: 'qm stop 404',
  rows: [
    {
      title: 'a resource mapping has its name on one line, and an indented line for each node',
      given: 'pvesh create /cluster/mapping/pci --id gpu --map "node=pve1,path=0000:01:00.0;0000:01:00.1,id=1234:5678"',
      file: 'mapping/*.cfg',
      call: 'cat "$pve/mapping/pci.cfg"',
      stdout: /^gpu\n\tmap (?=\S*node=pve1)\S*path=0000:01:00.0;0000:01:00.1/m,
      doubles: [],
    },
    {
      title: 'the status of a node has its memory in bytes',
      call: `pvesh get /nodes/pve1/status ${json}`,
      json: { memory: { total: Number, used: Number } },
      doubles: ['guests'],
    },
    {
      title: 'the options of the datacenter have the bandwidth limit as a property string',
      given: `echo 'bwlimit: default=51200' | write "$pve/datacenter.cfg"`,
      call: `pvesh get /cluster/options ${json}`,
      json: { bwlimit: 'default=51200' },
      doubles: ['simulated', 'guests'],
    },
    {
      title: 'the configuration of a container in the API',
      call: `pvesh get /nodes/pve1/lxc/401/config ${json}`,
      json: { rootfs: /^disks:\S+,size=1G$/ },
      doubles: ['guests'],
    },
    {
      title: 'the configuration of a VM in the API',
      call: `pvesh get /nodes/pve1/qemu/402/config ${json}`,
      json: { scsi0: /^disks:\S+,size=/ },
      doubles: ['guests'],
    },
    {
      title: 'startall exits 0 if a guest does not start',
      given: 'break_start 401',
      call: 'pvesh create /nodes/pve1/startall --force 1 --vms 401',
      stdout: /^Starting CT 401 failed: .*startup for container '401' failed/m,
      doubles: ['simulated'],
      except: { guests: 'every start succeeds' },
    },
    {
      title: 'startall --force starts a guest that has no onboot',
      given: 'repair_start 401',
      call: 'pvesh create /nodes/pve1/startall --force 1 --vms 401',
      effect: ['wait_for is_listed 401 running && echo running', /running/],
      doubles: ['simulated', 'guests'],
    },
    {
      title: 'the list of guests has their node, status and memory',
      call: `pvesh get /cluster/resources --type vm ${json}`,
      json: { vmid: 401, type: 'lxc', node: 'pve1', status: 'running', maxmem: 256 * 2 ** 20, hastate: undefined },
      doubles: ['simulated', 'guests'],
    },
    {
      title: 'the list of guests has locks and tags',
      given: `edit_conf 402 '1i lock: backup\\ntags: a;b'; wait_for prints '"lock"' pvesh get /cluster/resources --type vm ${json}`,
      call: `pvesh get /cluster/resources --type vm ${json}`,
      json: { vmid: 402, type: 'qemu', lock: 'backup', tags: 'a;b' },
      doubles: ['simulated', 'guests'],
    },
    {
      title: 'stopall shuts guests down',
      call: 'pvesh create /nodes/pve1/stopall --force-stop 0 --vms 401',
      effect: ['wait_for is_listed 401 stopped && echo stopped', /stopped/],
      doubles: ['simulated', 'guests'],
    },
    {
      title: 'a guest that pvestatd has not reported has the status "unknown"',
      given: `systemctl stop pvestatd; echo 'memory: 64' | write "$pve/nodes/pve1/qemu-server/403.conf"`,
      call: `pvesh get /cluster/resources --type vm ${json}`,
      json: { vmid: 403, status: 'unknown' },
      effect: ['systemctl start pvestatd && echo started', /started/],
      doubles: [],
      except: { simulated: 'it has no pvestatd', guests: 'tests supply this answer' },
    },
    {
      title: 'stopall exits 0 and prints no error if a guest does not shut down',
      given: `vm 404; qm set 404 --startup down=1; qm start 404`,
      call: 'pvesh create /nodes/pve1/stopall --force-stop 0 --vms 404',
      stdout: /^(?![^]*(?:fail|error|timeout\b(?! =)))/i,
      effect: ['qm status 404', /^status: running$/m],
      doubles: [],
      except: { simulated: 'every shutdown succeeds', guests: 'every shutdown succeeds' },
    },
    {
      title: 'the newest task of a guest has its error as its status',
      call: `pvesh get /nodes/pve1/tasks --vmid 404 --limit 1 ${json}`,
      json: { type: 'qmshutdown', status: /^VM quit\/powerdown failed/ },
      doubles: [],
    },
  ],
}

/**
 * Files that Proxmox VE's own tools write, and that quorate edits or imports. If `doubles` is empty, no test double
 * writes the file.
 */
export const proxmoxConfigFiles: ContractSection = {
  name: 'files',
  nodes: 'one',
  rows: [
    {
      title: '.version exists while /etc/pve is mounted',
      file: '.version',
      call: 'test -e "$pve/.version"',
      doubles: shippedDoubles,
    },
    {
      title: '.members has no quorum on a node that is in no cluster',
      file: '.members',
      call: 'cat "$pve/.members"',
      json: { nodename: 'pve1', cluster: undefined },
      doubles: shippedDoubles,
    },
    {
      title: 'local is a link to the folder of this node',
      file: 'local',
      call: 'readlink "$pve/local"',
      stdout: /^nodes\/pve1\n$/,
      doubles: ['rehearsal'],
    },
    {
      title: 'the LRM of a node that never had an HA guest waits for its lock',
      given: 'wait_for test -s "$pve/local/lrm_status"',
      file: 'local/lrm_status',
      call: 'cat "$pve/local/lrm_status"',
      json: { state: 'wait_for_agent_lock' },
      doubles: [],
    },
    {
      title: 'the authorized keys of root are in /etc/pve',
      file: 'priv/authorized_keys',
      call: 'readlink "$R/root/.ssh/authorized_keys"; cat "$pve/priv/authorized_keys"',
      stdout: /etc\/pve\/priv\/authorized_keys\n[^]*^ssh-rsa \S+ root@pve1$/m,
      doubles: shippedDoubles,
    },
    {
      title: 'a lock is a folder that only one program can create',
      given: 'mkdir -p "$pve/priv/lock"; mkdir "$pve/priv/lock/file-storage_cfg"',
      file: 'priv/lock',
      call: 'mkdir "$pve/priv/lock/file-storage_cfg"',
      exit: 1,
      stderr: /File exists/,
      effect: ['rmdir "$pve/priv/lock/file-storage_cfg" && echo released', /released/],
      doubles: shippedDoubles,
    },
    {
      title: 'storage.cfg has sections with indented properties',
      given: 'storages; pvesm add dir more --path /var/lib/more --content backup --shared 1 --nodes pve1',
      file: 'storage.cfg',
      call: 'cat "$pve/storage.cfg"',
      stdout: /^dir: more\n\tpath \/var\/lib\/more\n\tcontent backup\n\tnodes pve1\n\tshared 1\n/m,
      doubles: [],
    },
    {
      title: 'datacenter.cfg has one key in each line',
      given: 'pvesh set /cluster/options --bwlimit default=51200 --keyboard de --migration type=secure',
      file: 'datacenter.cfg',
      call: 'cat "$pve/datacenter.cfg"',
      stdout: /^bwlimit: default=51200\n[^]*^keyboard: de\nmigration: (?:type=)?secure\n/m,
      doubles: [],
    },
    {
      title: 'jobs.cfg has a section for each backup job',
      given:
        'mkdir -p /var/lock/pve-manager /var/lib/pve-manager/jobs; pvesh create /cluster/backup --id nightly --schedule 02:30 --storage local --all 1 --enabled 0 --prune-backups keep-daily=7',
      file: 'jobs.cfg',
      call: 'cat "$pve/jobs.cfg"',
      stdout:
        /^vzdump: nightly\n\tschedule 02:30\n\tall 1\n\tenabled 0\n\tprune-backups keep-daily=7\n\tstorage local\n/m,
      doubles: [],
    },
    {
      title: 'user.cfg has fields between colons',
      given:
        'pveum group add admins; pveum user add ann@pve --groups admins; pveum acl modify / --groups admins --roles PVEAuditor',
      file: 'user.cfg',
      call: 'cat "$pve/user.cfg"',
      stdout: /^user:ann@pve:1:0::::::\n[^]*^group:admins:ann@pve::\n[^]*^acl:1:\/:@admins:PVEAuditor:\n/m,
      doubles: [],
    },
    {
      title: 'token.cfg has the ID and the value of each token',
      given: 'pveum user token add ann@pve ci',
      file: 'priv/token.cfg',
      call: 'cat "$pve/priv/token.cfg"',
      stdout: /^ann@pve!ci [\da-f-]{36}$/m,
      doubles: [],
    },
    {
      title: 'shadow.cfg lists the users of the realm pve without the realm',
      given: 'pvesh set /access/password --userid ann@pve --password first-password',
      file: 'priv/shadow.cfg',
      call: 'cat "$pve/priv/shadow.cfg"',
      stdout: /^ann:\$[^:]+:$/m,
      doubles: [],
    },
    {
      title: 'domains.cfg has a section for each realm, and its password is in a file of its own',
      given: `pveum realm add people --type ldap --server1 127.0.0.1 --base_dn dc=example --user_attr uid --bind_dn cn=reader --password example`,
      file: 'domains.cfg',
      call: 'cat "$pve/domains.cfg" "$pve/priv/realm/people.pw"',
      stdout:
        /^ldap: people\n\tbase_dn dc=example\n\tserver1 127.0.0.1\n\tuser_attr uid\n\tbind_dn cn=reader\n[^]*^example$/m,
      doubles: [],
    },
    {
      title: 'cluster.fw has options and rules below headers',
      given: `pvesh set /cluster/firewall/options --enable 0; pvesh create /cluster/firewall/rules --type in --action ACCEPT --proto tcp --dport 22 --enable 1`,
      file: 'firewall/cluster.fw',
      call: 'cat "$pve/firewall/cluster.fw"',
      stdout: /^\[OPTIONS\]\n\nenable: 0\n\n\[RULES\]\n\nIN ACCEPT -p tcp -dport 22\n/,
      doubles: [],
    },
    {
      title: 'host.fw marks a disabled rule with a bar',
      given: 'pvesh create /nodes/pve1/firewall/rules --type in --action DROP --macro SSH --enable 0',
      file: 'nodes/*/host.fw',
      call: 'cat "$pve/nodes/pve1/host.fw"',
      stdout: /^\[RULES\]\n\n\|IN SSH\(DROP\)\n/,
      doubles: [],
    },
    {
      title: 'the firewall of a guest is in a file that is named after its VMID',
      given: `echo 'memory: 64' | write "$pve/nodes/pve1/qemu-server/410.conf"; pvesh set /nodes/pve1/qemu/410/firewall/options --enable 1 --policy_in DROP`,
      file: 'firewall/*.fw',
      call: 'cat "$pve/firewall/410.fw"',
      stdout: /^\[OPTIONS\]\n\n(?:(?:enable: 1|policy_in: DROP)\n){2}/,
      doubles: [],
    },
  ],
}
