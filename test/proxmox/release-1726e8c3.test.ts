import { createTakeoverSuite } from './takeover/takeover-suite.ts'

const test = createTakeoverSuite('1726e8c3')

test.run()
