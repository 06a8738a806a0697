/** Makes the nodes send alerts to the targets under "notify" in lab.yaml. The program that they run is in agent/. */
import {
  filesAndUnitsRollback,
  serviceDefinition,
  labFile,
  type Renderer,
  type Json,
  type Lab,
  type LabEdit,
  type HostAction,
  type LabPath,
  type ManagedFile,
  type Part,
} from '../renderer.ts'
import { compareEntries } from '../shared/model/compare-entries.ts'
import { renderHealthCheckPart } from '../shared/health/health-check.ts'
import { notifyFolder, notifySecretPlaceholder } from '../shared/health/alert-targets.ts'
import {
  hostPart,
  plainFile,
  unitFile,
  stopAndDisableActions,
  unitActiveProbe,
  enableAndRestartActions,
} from '../shared/units/systemd.ts'
import { unique } from '../shared/collections.ts'
import { formatHostAndPort } from '../shared/service-members.ts'
import { notifyExchangeFlows, notifySettingsByHost, type NotifySettings } from './settings.ts'
import { validateNotifyTargets } from './problems.ts'
import schema from './schema.json' with { type: 'json' }
import { agentFiles, upsAgentFiles } from './agent-files.ts'

export const notify: Renderer<NotifySettings> = {
  service: 'notify',
  version: 1,
  schema,
  isDefinedInLabFile: true,
  hasIndependentSecrets: true,
  problems: validateNotifyTargets,
  flows: notifyExchangeFlows,
  settings: notifySettingsByHost,
  parts: renderNotifyParts,
  groups: () => [],
  transition: () => ({ kind: 'rolling' }),
  edits: describeNotifyEdits,
  rollback: filesAndUnitsRollback,
}

/** Names the targets that a change adds, changes or removes. */
function describeNotifyEdits(before: Lab, after: Lab): readonly LabEdit[] {
  const listTargets = (lab: Lab) => serviceDefinition<Readonly<Record<string, Json>>>(lab, 'notify') ?? {}
  return compareEntries(listTargets(before), listTargets(after)).map(({ name, old, next }) => {
    const verb = old === undefined ? 'Sends' : next === undefined ? 'Stops sending' : 'Changes the'
    return { action: `${verb} alerts to`, subject: name, noun: 'target' }
  })
}

const origin: LabPath = { file: labFile, path: ['notify'] }
const agent = `/usr/bin/python3 -B ${notifyFolder}/main.py`
const timer = 'quorate-notify.timer'
const socket = 'quorate-notify.socket'
const python = { python3: '/usr/bin/python3' }

function renderNotifyParts(node: string, settings: NotifySettings): readonly Part[] {
  const parts = [senderPart(settings)]
  if (Object.keys(settings.peers).length > 0) parts.push(exchangePart(settings))
  if (settings.deploysHealthCheck) parts.push(healthPart(node, settings))
  return parts
}

function healthPart(node: string, { ceph }: NotifySettings): Part {
  const part = renderHealthCheckPart(
    'notify.health',
    node,
    { backups: null, guests: [], ...(ceph && { ceph }) },
    origin,
  )
  return { ...part, needs: { packages: python, directories: [] } }
}

function senderPart(settings: NotifySettings): Part {
  const program = { ...agentFiles, ...(settings.ups && upsAgentFiles) }
  const files = [
    ...Object.entries(program).map(([name, text]) => plainFile(origin, `${notifyFolder}/${name}`, text)),
    plainFile(origin, `${notifyFolder}/settings.json`, `${JSON.stringify(settings, null, 2)}\n`),
    ...secretFiles(settings),
    unitFile(origin, 'quorate-health.service.d/notify.conf', healthDropIn, []),
    unitFile(origin, 'quorate-notify.service', senderService, []),
    unitFile(origin, timer, senderTimer, enableAndRestartActions(timer)),
  ]
  const removalActions: readonly HostAction[] = [
    ...stopAndDisableActions(timer),
    { unit: 'quorate-notify.service', do: 'stop' },
    { run: ['sh', '-c', 'rm -rf "${QUORATE_ROOT-}/var/lib/quorate-notify" "${QUORATE_ROOT-}/run/quorate-notify"'] },
  ]
  const packages = { 'ca-certificates': '/usr/sbin/update-ca-certificates', openssl: '/usr/bin/openssl', ...python }
  return {
    ...hostPart('notify', files, removalActions),
    afterwards: 'the host sends no alerts',
    needs: { packages, directories: [] },
    probe: [unitActiveProbe(timer, 10)],
  }
}

function secretFiles({ targets }: NotifySettings): readonly ManagedFile[] {
  return Object.entries(targets).flatMap(([name, { secrets }]) =>
    secrets.map((key) => ({
      ...plainFile(origin, `${notifyFolder}/secrets/${name}.${key}`, ''),
      mode: '0600',
      text: [notifySecretPlaceholder(name, key), '\n'],
    })),
  )
}

function exchangePart(settings: NotifySettings): Part {
  const files = [
    unitFile(origin, 'quorate-notify@.service', answerService, []),
    unitFile(origin, socket, formatExchangeSocket(settings), enableAndRestartActions(socket)),
  ]
  const part = hostPart('notify.exchange', files, stopAndDisableActions(socket))
  return { ...part, probe: [unitActiveProbe(socket, 10)] }
}

/** FreeBind lets the socket listen before a VPN has added the address. The trigger limit would close it for good. */
function formatExchangeSocket({ peers, port }: NotifySettings): string {
  const routes = Object.values(peers).flat()
  const listen = unique(routes.map(({ from }) => `ListenStream=${formatHostAndPort(from, port)}\n`))
  return `[Unit]
Description=Exchange alerts with the other nodes

[Socket]
${listen.join('')}FreeBind=yes
Accept=yes
MaxConnectionsPerSource=8
TriggerLimitIntervalSec=0
IPAddressDeny=any
IPAddressAllow=${routes.map(({ to }) => to).join(' ')}

[Install]
WantedBy=sockets.target
`
}

/** The sender is not ordered after the check, because a check that hangs without quorum must not delay it. */
const healthDropIn = `[Unit]
OnSuccess=quorate-notify.service

[Service]
ExecStart=
ExecStart=${agent} check
`

const senderService = `[Unit]
Description=Send the lab's alerts
StartLimitIntervalSec=0

[Service]
Type=oneshot
Environment=LC_ALL=C
ExecStart=${agent} send
TimeoutStartSec=4min
LogLevelMax=notice
SyslogLevel=err
`

const senderTimer = `[Unit]
Description=Send the lab's alerts, every 30 seconds

[Timer]
OnActiveSec=30s
OnUnitInactiveSec=30s
AccuracySec=1s

[Install]
WantedBy=timers.target
`

const answerService = `[Unit]
Description=Exchange alerts with another node
CollectMode=inactive-or-failed
ConditionPathExists=${notifyFolder}/settings.json

[Service]
ExecStart=${agent} answer
StandardInput=socket
StandardError=journal
RuntimeMaxSec=20
LogLevelMax=notice
SyslogLevel=err
CapabilityBoundingSet=
NoNewPrivileges=yes
`
