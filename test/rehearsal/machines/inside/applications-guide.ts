import { guideSteps } from '../../../applications/real/guide.ts'
import { runApplicationSteps } from './applications.ts'

await runApplicationSteps(guideSteps)
