import { createTakeoverSuite } from './harness/takeover-suite.ts'

const test = createTakeoverSuite('last', { keepsWorkflows: true })

test.run()
