import { createTakeoverSuite } from './harness/takeover-suite.ts'

const test = createTakeoverSuite('earlier', { keepsWorkflows: false })

test.run()
