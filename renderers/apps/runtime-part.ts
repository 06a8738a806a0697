/** What all applications of a host share: the program that drives Compose, and the units that run it at boot and daily. */
import { noEffect, serviceLabPath, type Part } from '../renderer.ts'
import { describeDataScript } from '../shared/applications/data-request.ts'
import { applicationProgram, applicationRuntimePartId } from '../shared/model/application.ts'
import { hostPart, plainFile, stopAndDisableActions, unitFile } from '../shared/units/systemd.ts'
import base from './program/base.sh'
import byHand from './program/by-hand.sh'
import containers from './program/containers.sh'
import copies from './program/copies.sh'
import files from './program/files.sh'
import health from './program/health.sh'
import main from './program/main.sh'
import prune from './program/prune.sh'
import recreate from './program/recreate.sh'
import restore from './program/restore.sh'
import takeover from './program/takeover.sh'
import transfer from './program/transfer.sh'
import update from './program/update.sh'
import verbs from './program/verbs.sh'

const programPath = `/usr/local/sbin/${applicationProgram}`
const unit = 'quorate-apps.service'
const pruneTimer = 'quorate-apps-prune.timer'

/** It runs whenever Docker starts. Docker keeps running when this unit is removed. */
const unitText = `[Unit]
Description=Start the applications that have no restart policy
Wants=docker.service
After=docker.service
PartOf=docker.service

[Service]
Type=exec
RemainAfterExit=yes
ExecStart=-${programPath} boot

[Install]
WantedBy=multi-user.target docker.service
`

const pruneServiceText = `[Unit]
Description=Delete old copies and images of applications
After=docker.service

[Service]
Type=oneshot
ExecStart=-${programPath} prune
IOSchedulingClass=best-effort
IOSchedulingPriority=7
`

const pruneTimerText = `[Unit]
Description=Delete old copies and images of applications every day

[Timer]
OnCalendar=daily
RandomizedDelaySec=1h
Persistent=true

[Install]
WantedBy=timers.target
`

export function runtimePart(): Part {
  const origin = serviceLabPath('apps')
  const data = [copies, transfer, update, restore, recreate, prune, byHand]
  const own = [files, containers, takeover, ...data, verbs, health, main]
  const program = [base.text, describeDataScript, ...own.map(({ text }) => text)].join('')
  const start = (name: string) => (['enable', 'start'] as const).map((verb) => ({ unit: name, do: verb }))
  const boot = unitFile(origin, unit, unitText, start(unit))
  return hostPart(
    applicationRuntimePartId,
    [
      { ...plainFile(origin, programPath, program), mode: '0755' },
      { ...boot, onChange: { ...noEffect, acts: boot.onChange.acts, maxSeconds: 60 } },
      unitFile(origin, 'quorate-apps-prune.service', pruneServiceText, []),
      unitFile(origin, pruneTimer, pruneTimerText, start(pruneTimer)),
    ],
    [unit, pruneTimer].flatMap(stopAndDisableActions),
  )
}
