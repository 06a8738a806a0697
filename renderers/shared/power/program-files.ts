/** The files of the program that shuts the lab down and starts it, by name. */
import ceph from './program/ceph.py'
import cluster from './program/cluster.py'
import guests from './program/guests.py'
import ha from './program/ha.py'
import host from './program/host.py'
import main from './program/main.py'
import powerOff from './program/power_off.py'
import problems from './program/problems.py'
import qemu from './program/qemu.py'
import record from './program/record.py'
import report from './program/report.py'
import shutdown from './program/shutdown.py'
import startup from './program/startup.py'
import stopGuests from './program/stop_guests.py'
import tasks from './program/tasks.py'
import ups from './program/ups.py'

export const programFiles: Readonly<Record<string, string>> = {
  'ceph.py': ceph.text,
  'cluster.py': cluster.text,
  'guests.py': guests.text,
  'ha.py': ha.text,
  'host.py': host.text,
  'main.py': main.text,
  'power_off.py': powerOff.text,
  'problems.py': problems.text,
  'qemu.py': qemu.text,
  'record.py': record.text,
  'report.py': report.text,
  'shutdown.py': shutdown.text,
  'startup.py': startup.text,
  'stop_guests.py': stopGuests.text,
  'tasks.py': tasks.text,
  'ups.py': ups.text,
}
