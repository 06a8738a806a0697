import { createTakeoverSuite } from './harness/takeover-suite.ts'

const test = createTakeoverSuite('0.2.0', { keepsWorkflows: true })

test.run()
