/** node test/ts.js test/runner/main.ts quick|rest|long|vm [OPTION …] [PATTERN …] */
import { failSuite, runSuite } from './run-suite.ts'

const [name, ...args] = process.argv.slice(2)
if (name === 'quick' || name === 'rest' || name === 'long' || name === 'vm') await runSuite(name, args)
else failSuite(`there is no suite "${name}"`, 'choose quick, rest, long or vm')
