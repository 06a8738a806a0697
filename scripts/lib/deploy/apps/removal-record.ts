/** A host remembers each removed application, because only that tells whose its volumes and folders are. */
import { applicationPartId, type Application } from '../../../../renderers/shared/model/application.ts'
import type { DeployOperation } from '../../engine/operation-kind.ts'
import { runChangingHostCommand } from '../../hosts/client/commands.ts'
import { defineBookkeeping } from '../operation-kinds/define.ts'
import type { ApplicationHost } from './changes.ts'

/** $1 name, $2 content. survey.sh reads the records. */
const script = `folder=\${QUORATE_ROOT-}/var/lib/quorate/removed-apps
mkdir -p "$folder" && printf '%s\\n' "$2" >"$folder/$1.new" && sync "$folder/$1.new" && mv "$folder/$1.new" "$folder/$1.json"`

/** The record of a removal that is rolled back stays, and is ignored while the application is deployed. */
export function planRemovalRecords({ host, removed, steps }: ApplicationHost): readonly DeployOperation[] {
  return removed.map((application) => {
    const { name } = application
    return defineBookkeeping('record-removed-app', `${host} ${name}`, {
      title: `record where ${name} has its data`,
      done: `recorded where ${name} has its data`,
      when: 'before-step',
      steps: steps.filter(({ part }) => part === applicationPartId(name)).map(({ id }) => id),
      async run({ run }) {
        const command = ['sh', '-c', script, 'sh', name, JSON.stringify({ format: 1, application })]
        const { exit } = await runChangingHostCommand(run.session, host, command)
        return exit === 0 ? {} : 'tolerated-failure'
      },
    })
  })
}

/** Ignores a record that is damaged or of a later format, which must not block the host's other applications. */
export function parseRemovalRecord(json: string): readonly Application[] {
  try {
    const { format, application } = JSON.parse(json) as { format: unknown; application: Application }
    return format === 1 && Array.isArray(application.services) ? [application] : []
  } catch {
    return []
  }
}
