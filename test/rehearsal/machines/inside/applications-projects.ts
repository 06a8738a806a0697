import { projectSteps } from '../../../applications/real/projects.ts'
import { runApplicationSteps } from './applications.ts'

await runApplicationSteps(projectSteps)
