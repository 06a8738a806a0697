/** The files of the program that sends alerts, by name. */
import alerts from './agent/alerts.py'
import cephHealth from './agent/ceph_health.py'
import certificates from './agent/certificates.py'
import chats from './agent/chats.py'
import heartbeat from './agent/heartbeat.py'
import hostFacts from './agent/host-facts.sh'
import hosts from './agent/hosts.py'
import ledger from './agent/ledger.py'
import main from './agent/main.py'
import maintenanceHold from './agent/maintenance_hold.py'
import node from './agent/node.py'
import outbox from './agent/outbox.py'
import peers from './agent/peers.py'
import report from './agent/report.py'
import startupProblems from './agent/startup_problems.py'
import targets from './agent/targets.py'
import troubles from './agent/troubles.py'
import ups from './agent/ups.py'
import votes from './agent/votes.py'

export const agentFiles: Readonly<Record<string, string>> = {
  'alerts.py': alerts.text,
  'ceph_health.py': cephHealth.text,
  'certificates.py': certificates.text,
  'chats.py': chats.text,
  'heartbeat.py': heartbeat.text,
  'host-facts.sh': hostFacts.text,
  'hosts.py': hosts.text,
  'ledger.py': ledger.text,
  'main.py': main.text,
  'maintenance_hold.py': maintenanceHold.text,
  'node.py': node.text,
  'outbox.py': outbox.text,
  'peers.py': peers.text,
  'report.py': report.text,
  'startup_problems.py': startupProblems.text,
  'targets.py': targets.text,
  'troubles.py': troubles.text,
  'votes.py': votes.text,
}

/** Only for nodes that monitor a UPS. */
export const upsAgentFiles: Readonly<Record<string, string>> = { 'ups.py': ups.text }
