/** What all applications of a host share: the program that drives Compose, and the unit that starts them at boot. */
import { noEffect, serviceLabPath, type Part } from '../renderer.ts'
import { applicationProgram, applicationRuntimePartId } from '../shared/model/application.ts'
import { hostPart, plainFile, stopAndDisableActions, unitFile } from '../shared/units/systemd.ts'
import base from './program/base.sh'
import containers from './program/containers.sh'
import files from './program/files.sh'
import health from './program/health.sh'
import main from './program/main.sh'
import takeover from './program/takeover.sh'
import verbs from './program/verbs.sh'

const programPath = `/usr/local/sbin/${applicationProgram}`
const unit = 'quorate-apps.service'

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

export function runtimePart(): Part {
  const origin = serviceLabPath('apps')
  const program = [base, files, containers, takeover, verbs, health, main].map(({ text }) => text).join('')
  const start = (['enable', 'start'] as const).map((verb) => ({ unit, do: verb }))
  const boot = unitFile(origin, unit, unitText, start)
  return hostPart(
    applicationRuntimePartId,
    [
      { ...plainFile(origin, programPath, program), mode: '0755' },
      { ...boot, onChange: { ...noEffect, acts: boot.onChange.acts, maxSeconds: 60 } },
    ],
    stopAndDisableActions(unit),
  )
}
