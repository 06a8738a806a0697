import { createTakeoverSuite } from './harness/takeover-suite.ts'

const test = createTakeoverSuite('earlier', { marksBeforeInstalling: true, rehearsesIn: 'pull-request' })

test.run()
