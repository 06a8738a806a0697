/** Runs one scenario. The arguments are the folder with the host's files, and the scenario's title. */
import { startClientHost } from './client-host.ts'
import { clientScenarios } from './client-scenarios.ts'

const [root = '', title = ''] = process.argv.slice(2)
const scenario = clientScenarios[title]
if (scenario === undefined) throw new Error(`there is no scenario "${title}"`)
await scenario.run(await startClientHost(root, scenario.pebble ?? {}))
// The daemons end with the namespace.
process.exit(0)
